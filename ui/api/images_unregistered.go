package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// UnregisteredImages are the images on this node's disk that the cluster's records do not know.
type UnregisteredImages interface {
	List() []types.UnregisteredImage
	// Inspect fails if the data is not a disk image.
	Inspect(ctx context.Context, digest string) (ImportedImage, error)
	Delete(digest string) error
}

// shortDigest is the number of digits that lists show. Fewer could select an image by accident.
const shortDigest = 12

func (s *Server) unregisteredImageRoutes() {
	route(s, http.MethodGet, "/unregistered-images", 200, auth.Viewer, "List this node's unregistered images", s.listUnregistered)
	route(s, http.MethodPost, "/unregistered-images/{digest}", 201, auth.Admin, "Register an image", s.registerStored)
	route(s, http.MethodDelete, "/unregistered-images/{digest}", 204, auth.Admin, "Delete an unregistered image", s.deleteUnregistered)
}

func (s *Server) unregisteredImages() []types.UnregisteredImage {
	list := []types.UnregisteredImage{}
	if s.cfg.Unregistered != nil {
		list = append(list, s.cfg.Unregistered.List()...)
	}
	// The store learns of a registration a moment after the state.
	return slices.DeleteFunc(list, func(u types.UnregisteredImage) bool { return s.isReferenced(u.Digest) })
}

func (s *Server) listUnregistered(context.Context, *struct{}) (*struct{ Body types.UnregisteredImageList }, error) {
	return &struct{ Body types.UnregisteredImageList }{types.UnregisteredImageList{Images: s.unregisteredImages()}}, nil
}

func (s *Server) findUnregistered(prefix string) (types.UnregisteredImage, error) {
	matches := slices.DeleteFunc(s.unregisteredImages(), func(u types.UnregisteredImage) bool { return !strings.HasPrefix(u.Digest, prefix) })
	if len(prefix) < shortDigest || len(matches) != 1 {
		return types.UnregisteredImage{}, types.NewProblem(http.StatusNotFound, fmt.Sprintf(
			"node %s has no unregistered image %q; specify at least %d digits of a digest from lpmos image unregistered", s.cfg.Name, prefix, shortDigest))
	}
	return matches[0], nil
}

type registrationIn struct {
	Digest string `path:"digest" maxLength:"64"`
	Body   types.ImageRegistration
}

func (s *Server) registerStored(ctx context.Context, in *registrationIn) (*struct{ Body types.Image }, error) {
	found, err := s.findUnregistered(in.Digest)
	if err != nil {
		return nil, err
	}
	if found.Incomplete {
		return nil, types.NewProblem(http.StatusConflict, "image "+in.Digest+" is incomplete; import its original file again")
	}
	stored, err := s.cfg.Unregistered.Inspect(ctx, found.Digest)
	if err != nil {
		return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf(
			"cannot register %s as an image: %v. If it is a file of a boot profile, add the profile again", in.Digest, err))
	}
	order := types.ImageOrder{Name: cmp.Or(in.Body.Name, found.FormerName), OSType: in.Body.OSType, OSVersion: in.Body.OSVersion}
	if order.Name == "" {
		return nil, fieldProblem("name", "the former name of this image is unknown; specify a name")
	}
	if err := completeOrder(&order); err != nil {
		return nil, err
	}
	order.Replace = in.Body.Replace
	order.AllowUnencrypted = in.Body.AllowUnencrypted
	img, err := s.register(ctx, imageOfOrder(&order, stored, "upload"), order)
	if err != nil {
		return nil, err
	}
	return &struct{ Body types.Image }{*img}, nil
}

type unregisteredDigest struct {
	Digest string `path:"digest" maxLength:"64"`
}

func (s *Server) deleteUnregistered(ctx context.Context, in *unregisteredDigest) (*nothing, error) {
	found, err := s.findUnregistered(in.Digest)
	if err != nil {
		return nil, err
	}
	s.log.Info("deleting an unregistered image", "digest", found.Digest, "former_name", found.FormerName, "by", who(ctx))
	return nil, s.cfg.Unregistered.Delete(found.Digest)
}
