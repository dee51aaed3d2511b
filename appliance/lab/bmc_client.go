package lab

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// BMCs returns the BMCs of all machines.
func (c *Client) BMCs(ctx context.Context) ([]BMCState, error) {
	sites, err := c.sitesWithBMCs(ctx)
	if err != nil {
		return nil, err
	}
	var all []BMCState
	for _, site := range sites {
		var some []BMCState
		if err := c.callBMCs(ctx, site, http.MethodGet, "/bmcs", nil, &some); err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

// BMC returns the BMC of the machine with this name, MAC or serial.
func (c *Client) BMC(ctx context.Context, machine string) (BMCState, error) {
	state, _, err := c.findBMC(ctx, machine)
	return state, err
}

// SetBMCFaults replaces the faults of a machine's BMC. Package bmcsim names them.
func (c *Client) SetBMCFaults(ctx context.Context, machine string, faults ...string) error {
	_, site, err := c.findBMC(ctx, machine)
	if err != nil {
		return err
	}
	return c.callBMCs(ctx, site, http.MethodPut, "/bmcs/"+url.PathEscape(machine)+"/faults", faults, nil)
}

// SwapBMCs gives the BMCs of two machines each other's address.
func (c *Client) SwapBMCs(ctx context.Context, machine, other string) error {
	_, site, err := c.findBMC(ctx, machine)
	if err != nil {
		return err
	}
	_, otherSite, err := c.findBMC(ctx, other)
	if err != nil {
		return err
	}
	if site != otherSite {
		return fmt.Errorf("%s and %s are at different sites: only BMCs on one network can swap addresses", machine, other)
	}
	return c.callBMCs(ctx, site, http.MethodPost, "/bmcs/"+url.PathEscape(machine)+"/swap/"+url.PathEscape(other), nil, nil)
}

// findBMC asks each site for a machine's BMC.
func (c *Client) findBMC(ctx context.Context, machine string) (BMCState, Site, error) {
	sites, err := c.sitesWithBMCs(ctx)
	for _, site := range sites {
		var state BMCState
		err = c.callBMCs(ctx, site, http.MethodGet, "/bmcs/"+url.PathEscape(machine), nil, &state)
		if err == nil {
			return state, site, nil
		}
	}
	return BMCState{}, 0, err
}

// sitesWithBMCs returns at least one site, or an error. It connects to each socket, since a fleet that was
// killed leaves its socket behind.
func (c *Client) sitesWithBMCs(ctx context.Context) ([]Site, error) {
	var sites []Site
	for site := range Site(maxNodes + 1) {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", bmcSocketPath(c.dir, site))
		if err == nil {
			_ = conn.Close()
			sites = append(sites, site)
		}
	}
	if len(sites) > 0 {
		return sites, nil
	}
	if _, err := c.State(ctx); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("the rack in %s has no BMCs: start a fleet with lpmos lab sim --bmc", c.dir)
}

func (c *Client) callBMCs(ctx context.Context, site Site, method, path string, in, out any) error {
	bmcs := clientAt(c.dir, bmcSocketPath(c.dir, site))
	defer bmcs.http.CloseIdleConnections()
	return bmcs.call(ctx, method, path, in, out)
}
