//go:build system

package journey

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

const (
	maxCaptureRatio  = 1.5
	maxCaptureGrowth = 12
	maxCaptureMB     = 500
)

// BenchmarkCapture compares a capture with the same work by hand: tar over SSH, image prepare and an import.
func BenchmarkCapture(b *testing.B) {
	s := chrootSource(nodeOnly(b), goldenFiles(b))
	start := time.Now()
	cmd, copyName := s.captureAndKeepCopy("captured")
	captured := time.Since(start).Seconds()

	// Another node, or the import would find many chunks stored already.
	other := nodeOnly(b)
	dir := b.TempDir()
	prepared := filepath.Join(dir, "prepared.raw")
	const options = "--numeric-owner --xattrs --xattrs-include=*"
	const pipe = `set -fo pipefail; mkdir "$2/files"; "$1" source "set -f; sudo tar -C / -c --one-file-system --sparse ` + options +
		` --exclude=./boot/initrd.img-* --exclude=./var/log --exclude=./sys --exclude=./proc --exclude=./dev ." | tar -C "$2/files" -xp ` + options
	byHand, byHandCPU := 0.0, 0.0
	for _, step := range []*exec.Cmd{
		exec.Command("bash", "-ec", pipe, "bash", filepath.Join(s.home, "ssh"), dir),
		other.lpmos("image", "prepare", copyName, "--package", "cloud-init", "--output", prepared),
		other.lpmos("image", "import", prepared, "--name", "by-hand"),
	} {
		start := time.Now()
		s.run(step)
		byHand += time.Since(start).Seconds()
		byHandCPU += cpuSeconds(step)
		b.Logf("%.1f s", time.Since(start).Seconds())
	}
	b.ReportMetric(captured, "capture-s")
	b.ReportMetric(byHand, "by-hand-s")
	b.ReportMetric(cpuSeconds(cmd), "capture-cpu-s")
	b.ReportMetric(byHandCPU, "by-hand-cpu-s")
	b.ReportMetric(peakMB(cmd), "peak-MB")
	if captured > maxCaptureRatio*byHand || peakMB(cmd) > maxCaptureMB {
		b.Errorf("the capture took %.0f s and %.0f MB, and the steps by hand %.0f s", captured, peakMB(cmd), byHand)
	}
}

// BenchmarkCaptureOfManyFiles stops when the files are copied, because the constant cost of image prepare would hide
// their growth.
func BenchmarkCaptureOfManyFiles(b *testing.B) {
	s := chrootSource(nodeOnly(b), goldenFiles(b))
	var cpu []float64
	for _, files := range []int{50_000, 500_000} {
		s.run(s.ssh(fmt.Sprintf(`cd /opt; missing=$((%d - $(find / -xdev | wc -l)))
while [ $missing -gt 0 ]; do (cd $(mktemp -d -p .); seq 999 | split -l 1 -a 3); missing=$((missing - 1000)); done`, files)))
		stop := func(cmd *exec.Cmd) { s.do(cmd.Process.Signal(syscall.SIGINT)) }
		cmd, _, _ := s.captureAndAct("s  copied ", stop, "--as", "many") // it fails because of the signal
		cpu = append(cpu, cpuSeconds(cmd))
		b.ReportMetric(cpuSeconds(cmd), fmt.Sprintf("cpu-s/%d-files", files))
		b.ReportMetric(peakMB(cmd), fmt.Sprintf("peak-MB/%d-files", files))
		if peakMB(cmd) > maxCaptureMB {
			b.Errorf("%d files took %.0f MB", files, peakMB(cmd))
		}
	}
	if cpu[1] > maxCaptureGrowth*cpu[0] {
		b.Errorf("ten times the files took %.1f times the CPU time", cpu[1]/cpu[0])
	}
}

// cpuSeconds includes the children that the command has waited for, but not the source's sshd.
func cpuSeconds(cmd *exec.Cmd) float64 {
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}

// peakMB is that of the largest process among the command and its children.
func peakMB(cmd *exec.Cmd) float64 {
	return float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6
}
