// Package view turns the state into what people are shown. The Presenter builds the views that REST answers and the
// dashboard's socket share, including the actions allowed, so that no client has to know a rule.
package view
