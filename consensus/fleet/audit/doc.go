// Package audit has the records of who did what: the facts that rules tell it, their wordings, and the chain of
// hashes that shows whether a record was changed. Package fleet decides what is recorded, and keeps the records.
package audit
