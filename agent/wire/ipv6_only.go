package wire

// IPv6Only is the line that marks an interface without IPv4 in a FirstBoot.NetworkConfig that LPMOS has generated.
// cloud-init does not pass it on to NetworkManager, so the agent adds a script that does. Agents before
// VersionNetworkRepair add it only if they find this exact text.
const IPv6Only = "dhcp4: false # IPv6 only"
