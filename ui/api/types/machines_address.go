package types

// AddressRequest is the body of PUT /machines/{id}/address.
type AddressRequest struct {
	Address string `json:"address" maxLength:"45" doc:"An IPv4 address in a network where the nodes serve DHCP, outside the dynamic range"`
	MAC     string `json:"mac,omitempty" maxLength:"64" doc:"MAC of the NIC to assign the address to. Defaults to the NIC that the agent last used"`
}
