package fleet

import "testing"

func TestChangesWaitForTheSlowestWebhookUpToALimit(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian())
	if len(r.s.changes) != 0 {
		t.Fatal("changes are kept without a webhook")
	}
	r.must(PutWebhook{Name: "slow"}, PutWebhook{Name: "quick"}, NoteDelivery{Name: "quick", Delivered: 99})
	if got := r.s.Webhook("quick").Delivered; got != 2 || len(r.s.ChangesAfter(0)) != 2 {
		t.Fatalf("quick is at %d, and %d changes are kept", got, len(r.s.changes))
	}
	for range maxChanges {
		r.s.queueChanges(Command{}, []Event{{Type: EventPolicy}, {Type: EventProgress}})
	}
	if slow, quick := r.s.Webhook("slow"), r.s.Webhook("quick"); slow.Missed != 2 || quick.Missed != 0 || len(r.s.changes) != maxChanges {
		t.Fatalf("%+v, %+v, %d changes", slow, quick, len(r.s.changes))
	}
	r.must(NoteDelivery{Name: "quick", Delivered: maxChanges + 2}, DeleteWebhook{Name: "slow"})
	if len(r.s.changes) != 2 || r.s.lastChange() != maxChanges+3 {
		t.Errorf("%d changes up to %d", len(r.s.changes), r.s.lastChange())
	}
}
