package fleet

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"github.com/lpmos/lpmos/agent/plain"
)

// A command that replaces or deletes an object can require the version that its sender read. A node's own state may
// be behind, so only the rule can check that. Versions are derived from the contents, which makes them valid on every
// node and after a restore, and needs nothing stored.

// Preconditions that are not the version of an object. The empty string requires nothing.
const (
	VersionAbsent = "(absent)"
	VersionAny    = "(any)"
)

// versionField is the Field of a refusal by CheckVersion.
const versionField = "if_version"

// IsVersionConflict reports whether a command was refused because its object did not have the required version.
func IsVersionConflict(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Code == Precondition && refused.Field == versionField
}

// VersionOf returns the version of a stored object, such as a *Preset, or VersionAbsent for a nil pointer.
func VersionOf[T any](object *T) string {
	if object == nil {
		return VersionAbsent
	}
	// What the nodes maintain by themselves must not get in the way of an edit.
	var contents any = object
	switch o := contents.(type) {
	case *Image:
		return o.Digest
	case *Profile:
		contents = []string{o.Digest, o.Text}
	case *Webhook:
		contents = Webhook{Name: o.Name, Sealed: o.Sealed, Events: o.Events}
	}
	sum := sha256.Sum256([]byte(plain.JSON(contents)))
	return hex.EncodeToString(sum[:16])
}

// target names the object that a command replaces or deletes, and returns its version. Both are empty for other
// commands.
func (s *State) target(b Body) (name, version string) {
	switch b := b.(type) {
	case PutPreset:
		return s.target(DeletePreset{b.Preset.Name})
	case DeletePreset:
		return "preset " + b.Name, VersionOf(s.presets[b.Name])
	case PutMachinePool:
		return s.target(DeleteMachinePool{b.Pool.Name})
	case DeleteMachinePool:
		return "pool " + b.Name, VersionOf(s.machinePools[b.Name])
	case PutWebhook:
		return s.target(DeleteWebhook{b.Name})
	case ChooseEvents:
		return s.target(DeleteWebhook{b.Name})
	case DeleteWebhook:
		return "webhook " + b.Name, VersionOf(s.webhooks[b.Name])
	case PutImage:
		return s.target(DeleteImage{b.Image.Name})
	case DeleteImage:
		return "image " + b.Name, VersionOf(s.images[b.Name])
	case PutProfile:
		return s.target(DeleteProfile{Name: b.Profile.Name})
	case DeleteProfile:
		return "boot profile " + b.Name, VersionOf(s.profiles[b.Name])
	case PutExpectation:
		return s.target(DeleteExpectation{b.Expectation.Name})
	case DeleteExpectation:
		return "expectation " + b.Name, VersionOf(s.expectations[b.Name])
	case PutBMCNetwork:
		return s.target(DeleteBMCNetwork{b.Network})
	case DeleteBMCNetwork:
		return "BMC network " + b.Network.String(), VersionOf(s.bmcNetworks[b.Network.String()])
	case PutSSO, DeleteSSO:
		return "the single sign-on configuration", VersionOf(new(s.SSO()))
	case PutPolicy:
		return "the policy", VersionOf(new(s.Policy()))
	}
	return "", ""
}

// TargetVersion returns the version of the object that a command replaces or deletes, or "" if it has no such object.
func (s *State) TargetVersion(b Body) string {
	_, version := s.target(b)
	return version
}

// CheckVersion refuses a command whose object does not have the required version.
func (s *State) CheckVersion(b Body, required string) error {
	if required == "" {
		return nil
	}
	name, version := s.target(b)
	exists := version != VersionAbsent
	var problem string
	switch {
	case name == "", version == required, required == VersionAny && exists:
		return nil
	case required == VersionAbsent:
		problem = "already exists"
	case !exists:
		problem = "no longer exists"
	default:
		problem = "was changed after you read it; read it again and repeat your change"
	}
	refused := refuse(Precondition, "%.100s %s", name, problem)
	refused.Field = versionField
	return refused
}
