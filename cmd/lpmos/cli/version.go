package cli

// Release is the number of the latest release. It is in the source because git tags do not reach every clone.
// appliance/host/packaging/describe reads this line.
const Release = "0.10.0"

// UnknownBuild is the version of a program that was built without any information about its commit.
const UnknownBuild = "v" + Release + "+dev"

// Version is set by the linker, or else from the build information of the go command.
var Version = UnknownBuild
