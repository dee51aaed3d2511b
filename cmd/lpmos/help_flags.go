package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Annotations of flags.
const (
	sectionAnnotation = "lpmos-section" // the title under which the help lists the flag
	valueAnnotation   = "lpmos-value"   // what the help calls its value
)

// The titles of flags, in the order of a page: a command's own come first.
const (
	ownFlagsTitle     = "Flags"
	systemFlagsTitle  = "System Flags"
	diskFlagsTitle    = "Disk Flags"
	networkFlagsTitle = "Network Flags"
	faultFlagsTitle   = "Fault Flags"
	machineFlagsTitle = "Machine Flags"
	outputFlagsTitle  = "Output Flags"
	configFlagsTitle  = "Configuration Flags"
	globalFlagsTitle  = "Global Flags"
)

var flagTitles = []string{ownFlagsTitle, systemFlagsTitle, machineFlagsTitle, diskFlagsTitle, networkFlagsTitle, faultFlagsTitle,
	outputFlagsTitle, configFlagsTitle, globalFlagsTitle}

// listFlagsUnder has the help list these flags of a command under one of flagTitles.
func listFlagsUnder(cmd *cobra.Command, title string, names ...string) {
	for _, name := range names {
		annotateFlag(cmd, name, sectionAnnotation, title)
	}
}

func annotateFlag(cmd *cobra.Command, name, key, value string) {
	if err := cmd.Flags().SetAnnotation(name, key, []string{value}); err != nil {
		panic(err) // a misspelt flag, which every test of a command finds
	}
}

type flagSection struct {
	title string
	flags []*pflag.Flag
}

// flagSections returns the flags that the help lists, each section in the order of their definition.
func flagSections(cmd *cobra.Command) []flagSection {
	cmd.InitDefaultHelpFlag() // which also adds the parents' flags
	cmd.Flags().Lookup("help").Usage = "show this help"
	cmd.Flags().SortFlags = false
	byTitle := map[string][]*pflag.Flag{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			title := flagTitle(cmd, f)
			byTitle[title] = append(byTitle[title], f)
		}
	})
	var sections []flagSection
	for _, title := range flagTitles {
		if len(byTitle[title]) > 0 {
			sections = append(sections, flagSection{title, byTitle[title]})
		}
	}
	return sections
}

func flagTitle(cmd *cobra.Command, f *pflag.Flag) string {
	switch {
	case f.Annotations[sectionAnnotation] != nil:
		return f.Annotations[sectionAnnotation][0]
	case f.Annotations[cobra.FlagSetByCobraAnnotation] != nil, cmd.Root().PersistentFlags().Lookup(f.Name) == f:
		return globalFlagsTitle
	case slices.Contains([]string{"columns", "quiet", "jq"}, f.Name):
		return outputFlagsTitle
	}
	return ownFlagsTitle
}

// flagLabel is a flag as it is typed, such as "-o, --output FILE".
func flagLabel(f *pflag.Flag) string {
	label := "--" + f.Name
	if f.Shorthand != "" {
		label = "-" + f.Shorthand + ", " + label
	}
	value := flagValue(f)
	switch {
	case value == "":
		return label
	case f.NoOptDefVal != "":
		return label + "[=" + value + "]"
	}
	return label + " " + value
}

// flagValue names a flag's value: by the words in back quotes of its usage, or else by its type or name.
func flagValue(f *pflag.Flag) string {
	if named := f.Annotations[valueAnnotation]; named != nil {
		return named[0]
	}
	value, _ := pflag.UnquoteUsage(f)
	switch value {
	case "string", "strings", "stringArray":
		value = f.Name[strings.LastIndex(f.Name, "-")+1:]
	case "int", "uint", "float":
		value = "number"
	}
	if strings.Contains(value, " or ") {
		return strings.NewReplacer(", ", "|", " or ", "|").Replace(value)
	}
	return strings.ToUpper(value)
}

// flagText is what a flag does, with its default.
func flagText(f *pflag.Flag) string {
	_, text := pflag.UnquoteUsage(f)
	if f.NoOptDefVal != "" && flagValue(f) != "" {
		text += " (without a value: " + f.NoOptDefVal + ")"
	}
	if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
		text += " (default " + strings.Trim(f.DefValue, "[]") + ")"
	}
	return text
}
