//go:build unix

package netbox_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit/netboxmock"
)

// recorded asks the mock once for each URL, and serves the response from a file, so that the mock uses neither CPU
// time nor heap during a measurement.
func recorded(b *testing.B, mock http.Handler) http.HandlerFunc {
	dir := b.TempDir()
	return func(w http.ResponseWriter, r *http.Request) {
		file := filepath.Join(dir, fmt.Sprintf("%x.json", sha256.Sum256([]byte(r.RequestURI))))
		if _, err := os.Stat(file); err != nil {
			response := httptest.NewRecorder()
			mock.ServeHTTP(response, r)
			if response.Code != http.StatusOK {
				http.Error(w, response.Body.String(), response.Code)
				return
			}
			if err := os.WriteFile(file, response.Body.Bytes(), 0o600); err != nil {
				b.Error(err)
			}
		}
		http.ServeFile(w, r, file)
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkFetch measures the CLI's part of an import. The heap is sampled at each request.
func BenchmarkFetch(b *testing.B) {
	for _, devices := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(devices), func(b *testing.B) {
			mock := &netboxmock.Server{Version: "4.6", Devices: netboxmock.Servers(devices)}
			replay := recorded(b, mock)
			peak := make(chan uint64, 1)
			peak <- 0
			address := serve(b, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
				metrics.Read(heap)
				peak <- max(<-peak, heap[0].Value.Uint64())
				replay(w, r)
			}))
			run := func() {
				if _, err := fetch(b, address, netboxmock.TokenV2, "role=server"); err != nil {
					b.Fatal(err)
				}
			}
			run()
			mock.Devices = nil
			runtime.GC()
			<-peak
			peak <- 0
			start := cpuTime(b)
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
			b.ReportMetric((cpuTime(b)-start).Seconds()*1000/float64(b.N), "CPU-ms/op")
			b.ReportMetric(float64(<-peak)/1e6, "peak-heap-MB")
		})
	}
}
