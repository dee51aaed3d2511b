package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Annotations of flags.
const (
	SectionAnnotation = "lpmos-section" // the title under which the help lists the flag
	ValueAnnotation   = "lpmos-value"   // what the help calls its value

	FormerNameAnnotation = "lpmos-former-name" // its name in earlier releases, which keeps working
)

// The titles of flags, in the order of a page: a command's own come first.
const (
	OwnFlagsTitle     = "Flags"
	SystemFlagsTitle  = "OS Flags"
	DiskFlagsTitle    = "Disk Flags"
	NetworkFlagsTitle = "Network Flags"
	RollFlagsTitle    = "Rollout Flags"
	FaultFlagsTitle   = "Fault Flags"
	MachineFlagsTitle = "Machine Flags"
	OutputFlagsTitle  = "Output Flags"
	ConfigFlagsTitle  = "Configuration Flags"
	GlobalFlagsTitle  = "Global Flags"
)

// ListFlagsUnder has the help list these flags of a command under one of flagTitles.
func ListFlagsUnder(cmd *cobra.Command, title string, names ...string) {
	for _, name := range names {
		AnnotateFlag(cmd, name, SectionAnnotation, title)
	}
}

func AnnotateFlag(cmd *cobra.Command, name, key, value string) {
	if err := cmd.Flags().SetAnnotation(name, key, []string{value}); err != nil {
		panic(err) // a misspelt flag, which every test of a command finds
	}
}

// FlagLabel is a flag as it is typed, such as "-o, --output FILE".
func FlagLabel(f *pflag.Flag) string {
	label := "--" + f.Name
	if f.Shorthand != "" {
		label = "-" + f.Shorthand + ", " + label
	}
	value := FlagValue(f)
	switch {
	case value == "":
		return label
	case f.NoOptDefVal != "":
		return label + "[=" + value + "]"
	}
	return label + " " + value
}

// FlagValue names a flag's value: by the words in back quotes of its usage, or else by its type or name.
func FlagValue(f *pflag.Flag) string {
	if named := f.Annotations[ValueAnnotation]; named != nil {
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
