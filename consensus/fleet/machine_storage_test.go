package fleet

func storageInLog(_ *rig, do func(Body)) {
	do(NoteStorage{Key: StorageKey("token-0")})
	do(AcceptStorage{MachineID: "m0"})
}
