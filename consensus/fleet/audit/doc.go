// Package audit defines audit records: the facts that the state machine's rules supply, their wording, and the hash
// chain that reveals a changed record. Package fleet decides what is recorded, and stores the records.
package audit
