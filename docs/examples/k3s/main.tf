# Three machines of a pool as a k3s cluster: one server and two agents. At their first boot
# they fetch k3s from the internet. The provider reads LPMOS_NODE and LPMOS_TOKEN.

terraform {
  required_providers {
    lpmos = { source = "lpmos.invalid/lpmos/lpmos" }
  }
}

variable "pool" {
  default = "lab"
}

variable "image" {
  default = "debian-13"
}

variable "ssh_keys" {
  type = list(string)
}

variable "join_token" {
  description = "The secret with which the agents join the server."
  type        = string
  sensitive   = true
}

resource "lpmos_machine" "server" {
  pool     = var.pool
  name     = "k3s-server"
  purpose  = "k3s"
  image    = var.image
  ssh_keys = var.ssh_keys
  user_data = templatefile("${path.module}/user-data.tftpl", {
    role   = "server"
    config = { token = var.join_token }
  })
}

resource "lpmos_machine" "agent" {
  count    = 2
  pool     = var.pool
  name     = "k3s-agent-${count.index + 1}"
  purpose  = "k3s"
  image    = var.image
  ssh_keys = var.ssh_keys
  user_data = templatefile("${path.module}/user-data.tftpl", {
    role   = "agent"
    config = { token = var.join_token, server = "https://${lpmos_machine.server.address}:6443" }
  })
}

output "kubeconfig" {
  value = "ssh ${coalesce(lpmos_machine.server.user, "USER")}@${lpmos_machine.server.address} sudo cat /etc/rancher/k3s/k3s.yaml"
}

output "known_hosts" {
  value = [for key in lpmos_machine.server.host_keys : "${lpmos_machine.server.address} ${key}"]
}
