package kexec

// sysKexecFileLoad is the number of kexec_file_load(2), which package syscall lacks.
const sysKexecFileLoad = 294
