package api

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/agent/plain/textfile"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// These routes let an editor work on plain text. They neither read nor change the state.

type (
	userDataBody      struct{ Body types.UserData }
	userDataPartsBody struct{ Body types.UserDataParts }
)

func (s *Server) userDataPartsRoutes() {
	route(s, http.MethodPost, "/user-data/split", 200, auth.Holder, "Split user data into plain text parts", splitUserData)
	route(s, http.MethodPost, "/user-data/combine", 200, auth.Holder, "Combine plain text parts into user data", combineUserData)
}

func splitUserData(_ context.Context, in *userDataBody) (*userDataPartsBody, error) {
	parts, isReadOnly := cloudinit.Parts(in.Body.UserData)
	out := types.UserDataParts{Parts: []types.UserDataPart{}, ReadOnly: isReadOnly}
	for _, part := range parts {
		out.Parts = append(out.Parts, types.UserDataPart(part))
	}
	return &userDataPartsBody{out}, nil
}

func combineUserData(_ context.Context, in *userDataPartsBody) (*userDataBody, error) {
	var parts []cloudinit.Part
	for i, part := range in.Body.Parts {
		text, err := textfile.Decode(fmt.Sprintf("part %d", i+1), []byte(part.Text))
		if err != nil {
			return nil, fieldProblem("parts", err.Error())
		}
		part.Text = text
		parts = append(parts, cloudinit.Part(part))
	}
	userData, err := cloudinit.Join(parts)
	if err != nil {
		return nil, fieldProblem("parts", "cannot combine the user data: "+err.Error())
	}
	return &userDataBody{types.UserData{UserData: userData}}, nil
}
