package api

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// deadlines notes the last read deadline that was set.
type deadlines struct {
	*httptest.ResponseRecorder
	last time.Time
}

func (d *deadlines) SetReadDeadline(t time.Time) error { d.last = t; return nil }

// Processing a body may take any time: the minute only covers reading it.
func TestPatientLiftsTheDeadlineAtTheEnd(t *testing.T) {
	w := &deadlines{ResponseRecorder: httptest.NewRecorder()}
	p := idleReader{strings.NewReader("an image"), http.NewResponseController(w)}
	if _, err := p.Read(make([]byte, 4)); err != nil || w.last.IsZero() {
		t.Errorf("within the body: %v, deadline %v", err, w.last)
	}
	if _, err := io.ReadAll(p); err != nil || !w.last.IsZero() {
		t.Errorf("at its end: %v, deadline %v", err, w.last)
	}
}
