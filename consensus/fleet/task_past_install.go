package fleet

import "unique"

// openedTask is a packed task in full.
type openedTask struct {
	task *Task
	// texts lets a rack share one copy of its user data, as current tasks do. Readers cannot use State.shared,
	// because they hold no write lock.
	texts []unique.Handle[string]
}

// install is full for the task that installed a machine's OS. That task is packed as soon as the machine has
// another one, but is still read whenever the machine is shown, so its pack keeps it open.
func (t *pastTask) install() *Task {
	if t.task != nil {
		return t.task
	}
	opened := t.pack.install.Load()
	if opened == nil || opened.task.ID != t.ID {
		opened = &openedTask{task: t.full()}
		opened.shareTexts()
		t.pack.install.Store(opened)
	}
	return opened.task
}

func (o *openedTask) shareTexts() {
	share := func(text *string) {
		handle := unique.Make(*text)
		o.texts = append(o.texts, handle)
		*text = handle.Value()
	}
	share(&o.task.Spec.UserData)
	share(&o.task.Spec.NetworkConfig)
	if o.task.Plan != nil {
		share(&o.task.Plan.FirstBoot.UserData)
	}
}
