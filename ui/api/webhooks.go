package api

func (s *Server) webhookRoutes() {}
