package fleet

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// cyclingPool allocates, installs, returns and erases its machines in turn.
type cyclingPool struct {
	*rig
	machines, cycles int
}

func newCyclingPool(t testing.TB, machines, keep int) *cyclingPool {
	p := &cyclingPool{rig: newRig(t), machines: machines}
	p.must(RaiseLevel{Level}, debian(), keepingTasks(keep))
	pool := MachinePool{Name: "lab", Erase: wire.EraseClear}
	for i := range machines {
		pool.Machines = append(pool.Machines, p.boot(i).NewID)
	}
	p.must(PutMachinePool{pool})
	for _, id := range pool.Machines {
		p.run(firstAdmin, approvalOfMember(p.s, p.machine(id), false))
	}
	return p
}

// run prepares and applies a command, without the rig's slow checks.
func (p *cyclingPool) run(by Origin, b Body) {
	p.index++
	p.at = p.at.Add(30 * time.Second)
	c := Command{ID: fmt.Sprintf("c%025d", p.index), At: p.at, Body: b}.AskedBy(by)
	if _, _, err := p.s.Apply(p.index, p.s.Prepare(c, p.planner)); err != nil {
		p.t.Fatalf("cycle %d: %s: %v", p.cycles, commandType(b), err)
	}
}

func (p *cyclingPool) boot(i int) ReportMachine {
	b := rackReport(i, disk(fmt.Sprint("DISK", i), 480))
	b.BootID, b.SessionHash = fmt.Sprint("boot-", p.index), random(int(p.index))
	b.Inventory.Version = wire.InventoryVersion
	p.run(Origin{}, b)
	return b
}

func (p *cyclingPool) cycleUntil(total int) {
	for ; p.cycles < total; p.cycles++ {
		i := p.cycles % p.machines
		m := p.machine(fmt.Sprint("m", i))
		install, erase := fmt.Sprintf("t-%025da", p.cycles), fmt.Sprintf("t-%025db", p.cycles)
		p.run(redToken, Allocate{ID: "a" + install, Pool: "lab", Key: install, Purpose: "tests", Count: 1, Candidates: []string{m.ID}})
		task := taskWith(install, Settings{Image: "debian-12", UserData: "#cloud-config\npassword: secret\n"})
		task.TargetMAC = m.TargetMAC()
		p.run(redToken, task)
		p.boot(i)
		p.run(redToken, p.approve(install))
		p.run(Origin{}, p.start(install))
		p.run(Origin{}, p.advance(install, wire.StageConfiguring, 95))
		p.run(Origin{}, p.finish(install, nil))
		p.run(Origin{}, ReportUp{PhoneToken: task.PhoneToken})

		p.run(redToken, ReturnMachine{MachineID: m.ID})
		p.run(Origin{}, EraseReturned{MachineID: m.ID, TaskID: erase})
		p.boot(i)
		p.run(Origin{}, p.start(erase))
		end, d := p.finish(erase, nil), p.task(erase).Plan.Erase
		end.Disks = []wire.DiskErasure{{Disk: d.DiskID, Command: d.Command, State: wire.EraseDone, Markers: 100}}
		p.run(Origin{}, end)
	}
}

// measureAt returns the live heap in MB at a number of cycles, and the CPU milliseconds per cycle just before it.
func (p *cyclingPool) measureAt(cycles int) (heapMB, cpuMillis float64) {
	const window = 4000
	cpuTime := func() int64 {
		var used syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
			p.t.Fatal(err)
		}
		return used.Utime.Nano() + used.Stime.Nano()
	}
	p.cycleUntil(cycles - window)
	runtime.GC()
	start := cpuTime()
	p.cycleUntil(cycles)
	cpuMillis = float64(cpuTime()-start) / 1e6 / window
	heapMB = float64(heap()) / 1e6
	p.t.Logf("%d cycles: %.1f MB, %.2f ms per cycle, tasks %v", cycles, heapMB, cpuMillis, p.s.TaskCounts())
	return heapMB, cpuMillis
}

// BenchmarkPoolCycles checks that a year of a busy CI lab costs no more than its first months.
func BenchmarkPoolCycles(b *testing.B) {
	for b.Loop() {
		p := newCyclingPool(b, 100, 100)
		earlyHeap, earlyCPU := p.measureAt(30_000)
		lateHeap, lateCPU := p.measureAt(100_000)
		b.ReportMetric(lateHeap/earlyHeap, "heap-ratio")
		b.ReportMetric(lateCPU/earlyCPU, "cpu-ratio")
		if max(lateHeap/earlyHeap, lateCPU/earlyCPU) > 1.3 {
			b.Error("the heap or the CPU time per cycle has grown more than 1.3 times")
		}
	}
}
