package swarm

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestTune(t *testing.T) {
	for _, c := range strings.Split(os.Getenv("C"), ",") {
		fmt.Sscan(c, &K, &U, &F, &HEAD, &TAIL, &MODE)
		fmt.Print(c, ":")
		for _, k := range []string{"8", "32", "s.1", "s.3", "s.6", "up", "die", "lie", "nets"} {
			a, b, w := 0., 0., 0.
			n, runs := 8, 6
			if k == "32" {
				n, runs = 32, 2
			}
			for s := range runs {
				r := newRack(t, n, uint64(s))
				h := r.hosts[0]
				f := map[string]float64{"s.1": .1, "s.3": .3, "s.6": .6}[k]
				if f > 0 {
					h.up.speed *= f
					h.down.speed *= f
				}
				switch k {
				case "up":
					h.up.speed /= 10
				case "die":
					h.dies = 40
				case "lie":
					h.lies = true
				case "nets":
					for _, h := range r.hosts[4:] {
						h.network = "b"
					}
				}
				x, y := r.run(r.hosts[1:])
				a += x / float64(runs)
				b += y / float64(runs)
				w = max(w, x)
			}
			fmt.Printf(" %s %.3f/%.2f(%.1f)", k, a, w, b)
		}
		fmt.Println()
	}
}
