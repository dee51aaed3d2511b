package api

import (
	"errors"
	"net/http"

	"github.com/lpmos/lpmos/ui/hostlist"
)

// HostColumn is a column of a host list, and what it is read as.
type HostColumn struct {
	Name    string `json:"name" doc:"As the parameter column takes it"`
	Field   string `json:"field,omitempty" doc:"Such as mac or label:rack; absent if the column is not read"`
	Example string `json:"example,omitempty" doc:"One of its values, unless that is about a BMC or may be a password"`
	Secret  bool   `json:"secret,omitempty" doc:"It can only be read as bmc_password"`
}

func hostColumns(columns []hostlist.Column) (out []HostColumn) {
	for _, c := range columns {
		if c.Field == "bmc" || c.Field == "bmc_user" { // results end up in logs, which are not for admins only
			c.Example = ""
		}
		out = append(out, HostColumn{Name: c.Name, Field: c.Field, Example: c.Example, Secret: c.Secret})
	}
	return out
}

// unreadableList refuses a whole list. If it has columns, they come along, so that they can be mapped.
func unreadableList(err error) *Problem {
	p := NewProblem(http.StatusBadRequest, err.Error())
	if refused, ok := errors.AsType[*hostlist.ColumnsError](err); ok {
		p.Columns, p.Reason = hostColumns(refused.Columns), refused.Reason
	}
	return p
}
