package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/images/bootimage"
)

func sbomCommand() *cobra.Command {
	return &cobra.Command{Use: "sbom", Short: "Print the software bill of materials (CycloneDX)", Args: cobra.NoArgs,
		Long: "Prints a software bill of materials as CycloneDX 1.6 JSON. It lists the linked Go modules and each boot file\n" +
			"from a Debian package, with the package version and the file and package checksums. Firmware entries include licenses.\n" +
			"The list is built in, so no network access or source code is required.",
		Example: "  lpmos sbom > lpmos.cdx.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			info, ok := debug.ReadBuildInfo()
			if !ok {
				return errors.New("this binary was built without module information")
			}
			files, err := builtInBootFiles()
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // go install builds no boot image
				return err
			}
			return writeSBOM(cmd.OutOrStdout(), info, files)
		}}
}

// The subset of CycloneDX 1.6 that is used here: https://cyclonedx.org/docs/1.6/json/.
type (
	bom struct {
		Format     string         `json:"bomFormat"`
		Spec       string         `json:"specVersion"`
		Version    int            `json:"version"`
		Metadata   bomMetadata    `json:"metadata"`
		Components []bomComponent `json:"components"`
	}
	bomMetadata struct {
		Component bomComponent `json:"component"`
	}
	bomComponent struct {
		Type       string             `json:"type"`
		Name       string             `json:"name"`
		Version    string             `json:"version,omitempty"`
		Copyright  string             `json:"copyright,omitempty"`
		Licenses   []bomLicenseChoice `json:"licenses,omitempty"`
		PURL       string             `json:"purl,omitempty"`
		Hashes     []bomHash          `json:"hashes,omitempty"`
		Properties []bomProperty      `json:"properties,omitempty"`
		Components []bomComponent     `json:"components,omitempty"`
	}
	bomLicenseChoice struct {
		License bomLicense `json:"license"`
	}
	bomLicense struct {
		Name string  `json:"name"`
		Text bomText `json:"text,omitzero"`
	}
	bomText struct {
		Content string `json:"content"`
	}
	bomHash struct {
		Alg     string `json:"alg"`
		Content string `json:"content"`
	}
	bomProperty struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	}
)

// writeSBOM is reproducible: the output has no timestamp and no serial number.
func writeSBOM(w io.Writer, info *debug.BuildInfo, files []bootimage.Source) error {
	b := bom{Format: "CycloneDX", Spec: "1.6", Version: 1,
		Metadata: bomMetadata{bomComponent{Type: "application", Name: "lpmos", Version: cli.Version, PURL: "pkg:golang/" + info.Main.Path}}}
	goVersion := info.GoVersion
	b.Components = append(b.Components, bomComponent{Type: "library", Name: "std", Version: goVersion, PURL: "pkg:golang/std@" + url.PathEscape(goVersion)})
	for _, m := range info.Deps {
		if m.Replace != nil {
			m = m.Replace
		}
		c := bomComponent{Type: "library", Name: m.Path, Version: m.Version, PURL: "pkg:golang/" + m.Path + "@" + url.PathEscape(m.Version)}
		if m.Sum != "" { // from go.sum: a digest of the module's files, which CycloneDX has no name for
			c.Properties = []bomProperty{{"lpmos:go.sum", m.Sum}}
		}
		b.Components = append(b.Components, c)
	}
	for _, f := range files {
		arch := ""
		if f.Architecture != "" {
			arch = "?arch=" + f.Architecture
		}
		b.Components = append(b.Components, bomComponent{Type: "file", Name: f.File, Hashes: []bomHash{{"SHA-256", f.SHA256}},
			Components: append([]bomComponent{{Type: "library", Name: f.Package, Version: f.Version,
				PURL:   "pkg:deb/debian/" + f.Package + "@" + url.PathEscape(f.Version) + arch,
				Hashes: []bomHash{{"SHA-256", f.PackageSHA256}}}}, partComponents(f.Parts)...)})
	}
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	out.SetIndent("", "  ")
	return out.Encode(b)
}

// partComponents describes the firmware and the programs in an initramfs.
func partComponents(parts []bootimage.Part) (components []bomComponent) {
	for _, p := range parts {
		c := bomComponent{Type: "firmware", Name: p.Package, Version: p.Version, Copyright: p.Copyright,
			PURL:   "pkg:deb/debian/" + p.Package + "@" + url.PathEscape(p.Version) + "?arch=" + cmp.Or(p.Architecture, "all"),
			Hashes: []bomHash{{"SHA-256", p.PackageSHA256}}}
		if p.Architecture != "" {
			c.Type = "library"
		}
		if p.License != "" {
			c.Licenses = []bomLicenseChoice{{bomLicense{Name: p.License, Text: bomText{p.LicenseText}}}}
		}
		for _, f := range p.Files {
			c.Components = append(c.Components, bomComponent{Type: "file", Name: f.Path, Hashes: []bomHash{{"SHA-256", f.SHA256}}})
		}
		components = append(components, c)
	}
	return components
}
