package api

import (
	"errors"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

func hostColumns(columns []hostlist.Column) (out []types.HostColumn) {
	for _, c := range columns {
		if c.Field == "bmc" || c.Field == "bmc_user" { // results end up in logs, which are not for admins only
			c.Example = ""
		}
		out = append(out, types.HostColumn{Name: c.Name, Field: c.Field, Example: c.Example, Secret: c.Secret})
	}
	return out
}

// unreadableList refuses a whole list. If it has columns, they come along, so that they can be mapped.
func unreadableList(err error) *types.Problem {
	p := types.NewProblem(http.StatusBadRequest, err.Error())
	if refused, ok := errors.AsType[*hostlist.ColumnsError](err); ok {
		p.Columns, p.Reason = hostColumns(refused.Columns), refused.Reason
	}
	return p
}
