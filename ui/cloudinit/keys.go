package cloudinit

import (
	"maps"
	"slices"
	"strings"
)

// configKeys are the top-level keys of a cloud-config that its schema names, up to
// cloud-init 25, and those of the systems that read cloud-configs with a program of
// their own.
var configKeys = func() map[string]bool {
	keys := map[string]bool{}
	for k := range strings.FieldsSeq(`
		allow_public_ssh_keys ansible apk_repos apt apt_pipelining apt_reboot_if_required apt_update apt_upgrade authkey_hash
		autoinstall bootcmd byobu_by_default ca-certs ca_certs chef chpasswd cloud_config_modules cloud_final_modules
		cloud_init_modules create_hostname_file datasource datasource_list debug device_aliases disable_ec2_metadata disable_piwiz disable_root
		disable_root_opts disk_setup drivers enable_rpi_connect fan final_message fqdn fs_setup groups growpart grub-dpkg
		grub_dpkg hostname keyboard landscape launch-index locale locale_configfile lxd manage_etc_hosts manage_resolv_conf
		mcollective merge_how merge_type migrate mount_default_fields mounts network no_ssh_fingerprints ntp output
		package_reboot_if_required package_update package_upgrade packages password phone_home power_state
		prefer_fqdn_over_hostname preserve_hostname puppet random_seed reporting resize_rootfs resolv_conf rh_subscription
		rpi rpi_interfaces rpi_userconf rsyslog runcmd salt_minion snap spacewalk ssh ssh_authorized_keys ssh_deletekeys
		ssh_fp_console_blacklist ssh_genkeytypes ssh_import_id ssh_key_console_blacklist ssh_keys ssh_publish_hostkeys ssh_pwauth
		ssh_quiet_keygen swap system_info timezone ubuntu-advantage ubuntu_advantage ubuntu_pro updates user users vendor_data
		vendor_data2 version wireguard write_files yum_repo_dir yum_repos zypper
		coreos k3os rancher k3s stages install`) {
		keys[k] = true
	}
	return keys
}()

// isNotSuggested lists the known keys that say nothing about a similar key, since cloud-init does not act on them.
var isNotSuggested = among("autoinstall network version coreos k3os rancher k3s stages install")

var (
	sortedConfigKeys  = slices.Sorted(maps.Keys(configKeys))
	withoutSeparators = strings.NewReplacer("_", "", "-", "", " ", "")
)

// misspelledKey returns the known key that differs from an unknown key only in case, separators or one letter, or "".
func misspelledKey(unknown string) (meant string) {
	word := withoutSeparators.Replace(strings.ToLower(unknown))
	if strings.HasPrefix(unknown, "_") || strings.HasPrefix(unknown, "x-") { // the usual ways to set a key aside
		return ""
	}
	for _, key := range sortedConfigKeys {
		known := withoutSeparators.Replace(key)
		isSlip := len(known) > 3 && isOneSlipApart(word, known)
		switch {
		case (word != known && !isSlip) || isNotSuggested(key):
		case word == known:
			return key
		default:
			meant = key
		}
	}
	return meant
}
