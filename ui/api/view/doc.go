// Package view converts cluster state into the views that users see. The Presenter builds them for both REST responses
// and the dashboard's WebSocket. Views list the allowed actions, so that no client has to duplicate a rule.
package view
