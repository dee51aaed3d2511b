package webhook

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// maxText is in bytes. Discord refuses more than 2,000 characters, and Slack more than 3,000 in a block. Mattermost
// splits longer posts.
const maxText = 1900

// Chat services are recognized by the path, because Mattermost has no fixed host. They only get more fields, so a
// wrong guess does no harm. Only Teams needs a type of its own, and data.type still has the event's.
var (
	slackURL      = regexp.MustCompile(`/services/T\w+/B\w+/\w`)
	mattermostURL = regexp.MustCompile(`/hooks/[\w-]+/?(\?|$)`)
	discordURL    = regexp.MustCompile(`/api/(v\d+/)?webhooks/\d+/`)
	teamsURL      = regexp.MustCompile(`/triggers/manual/paths/invoke/?(\?|$)`)
)

// bodyOf returns the request that tells the receiver at a URL about a change.
func bodyOf(url, id string, c *fleet.Change) ([]byte, error) {
	type object = map[string]any
	// The prefix also keeps the text from starting a list or a heading.
	text := plain.Clip(withoutMarkup("LPMOS: "+sentenceOf(c)), maxText)
	body := object{"id": id, "type": c.Type, "timestamp": c.At, "text": text, "data": c}
	switch {
	case slackURL.MatchString(url):
		// Slack links even a bare hostname, except in a plain-text block.
		body["blocks"] = []object{{"type": "section", "text": object{"type": "plain_text", "text": text, "emoji": false}}}
		body["mrkdwn"] = false
	case discordURL.MatchString(url):
		body["content"] = text
		body["allowed_mentions"] = object{"parse": []string{}}
	case teamsURL.MatchString(url):
		// A workflow accepts any body, but posts only Adaptive Cards.
		card := object{"$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard",
			"version": "1.2", "body": []object{{"type": "TextBlock", "text": text, "wrap": true}}}
		body["type"] = "message"
		body["attachments"] = []object{{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}}
	case mattermostURL.MatchString(url):
		// Mattermost refuses our type as an unknown type of post, unless there is an attachment.
		body["attachments"] = []object{{"text": cmp.Or(c.Kind, c.Type)}}
	}
	return json.Marshal(body)
}

// sentenceOf words a change that has no text, as in "task pending approval: web-1 (by ann)".
func sentenceOf(c *fleet.Change) string {
	if c.Text != "" {
		if !strings.Contains(c.Text, c.Name) {
			return c.Name + ": " + c.Text
		}
		return c.Text
	}
	special := map[string]string{"task.came_up": "first boot finished", fleet.DrainEvent: "drain requested"}
	text := cmp.Or(special[c.Type], strings.NewReplacer(".", " ", "_", " ").Replace(c.Type))
	if subject := cmp.Or(c.Name, c.TaskID, c.MachineID, c.BatchID); subject != "" {
		text += ": " + subject
	}
	if c.By != "" {
		text += " (by " + c.By + ")"
	}
	return text
}

// markup matches what any of the chat services would interpret.
var markup = regexp.MustCompile(`(?i)` + strings.Join([]string{
	"[][<>@#*~|$`\\\\]",
	`&\w`,              // an HTML entity
	`_{2,}|\b_|_\b`,    // emphasis; a single underscore within a word is safe
	`\B:[a-z0-9+-]|:/`, // an emoji or a URL
	`(mailto|tel):`,    // links without slashes
	`www\d*\.`,         // links without a scheme
	`\.[a-z]{2,}/`,     // the same
}, "|"))

var lookalikes = strings.NewReplacer("[", "(", "]", ")", "<", "‹", ">", "›", "@", "＠", "#", "＃", "*", "∗", "~", "∼",
	"|", "¦", "$", "＄", "`", "'", `\`, "∖", "&", "＆", "_", "＿", ":", "∶", ".", "․")

// withoutMarkup returns one line that causes no mention, link or formatting. The services have no escape syntax in
// common, so it substitutes characters that look alike.
func withoutMarkup(text string) string {
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	for markup.MatchString(text) { // matches can overlap
		text = markup.ReplaceAllStringFunc(text, lookalikes.Replace)
	}
	return text
}
