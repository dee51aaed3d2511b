package sim

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// disk boots the machine's own disk. At its first start, the installed system reports that it is up.
func (m *machine) disk(ctx context.Context, script string) error {
	m.mu.Lock()
	homes, plan, byInstaller := m.homes, m.plan, m.byInstaller
	m.mu.Unlock()
	if len(homes) == 0 && byInstaller == nil {
		return fmt.Errorf("the node requested a local boot, but the disk is empty: %s", said(script))
	}
	m.enter("local boot")
	lease, err := m.lease(ctx, pxeclient.System)
	if err != nil {
		return fmt.Errorf("installed OS: %w", err)
	}
	m.card.ether.runningOS.Store(m.card, nil)
	defer m.card.ether.runningOS.Delete(m.card)
	if byInstaller != nil {
		m.runInstallerOS(ctx, byInstaller, lease)
		return nil
	}
	if plan.Storage != nil && !m.cameUp {
		err := m.hw.makeDataMirrors(plan)
		if err != nil {
			return fmt.Errorf("installed OS: %w", err)
		}
	}
	if plan.FastBoot != nil {
		m.reportBoot(ctx, homes)
	}
	var behavior OSBehavior
	if !m.cameUp {
		behavior = m.behavior(plan)
		if err := m.firstBoot(ctx, plan, behavior, homes); err != nil {
			return err
		}
		m.cameUp = true
		m.r.fig.add(stepUp, time.Since(m.approvedAt()), 0, nil)
	}
	m.r.note(m.r.up, m.mac.String())
	m.runOS(ctx, plan, behavior, homes, lease)
	return nil
}

// runOS returns when the power is cut.
func (m *machine) runOS(ctx context.Context, plan wire.Plan, behavior OSBehavior, homes []string, lease pxeclient.Lease) {
	m.runServices(ctx, plan, behavior, homes, lease)
	if ctx.Err() == nil {
		m.hung.Store(true)
		defer m.hung.Store(false)
		m.card.dropAddress()
		m.r.Say("%s hangs until it is restarted", m.name())
		<-ctx.Done()
	}
}

// runServices returns when the power is cut or the OS hangs.
func (m *machine) runServices(ctx context.Context, plan wire.Plan, behavior OSBehavior, homes []string, lease pxeclient.Lease) {
	if behavior.Hang > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, behavior.Hang)
		defer cancel()
	}
	var services sync.WaitGroup
	defer services.Wait()
	if plan.Storage != nil {
		services.Go(func() { m.watchStorage(ctx, plan, homes) })
	}
	if behavior.NewLease > 0 {
		err := m.moveAfter(ctx, behavior.NewLease, lease)
		if err != nil && ctx.Err() == nil {
			m.r.Say("%s cannot change its lease: %v", m.name(), err)
		}
	}
	<-ctx.Done()
}

// reportBoot tells the first node that listens which boot this is.
func (m *machine) reportBoot(ctx context.Context, homes []string) {
	form := url.Values{wire.BootField: {wire.BootFirst}}
	if m.cameUp {
		form.Set(wire.BootField, wire.BootLater)
	}
	m.postToAny(ctx, homes, wire.BootSuffix, form)
}

func (m *machine) post(ctx context.Context, home, contentType, body string) error {
	// The real reporter has the same timeout. Without it, a node that has moved would delay the report for minutes.
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, home, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", contentType)
	resp, err := m.card.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("POST /up: %s", resp.Status)
	}
	return nil
}

// said is what a boot script shows on the screen.
func said(script string) string {
	for _, line := range strings.Split(script, "\n") {
		if text, ok := strings.CutPrefix(line, "echo "); ok {
			return text
		}
	}
	return "no reason given"
}
