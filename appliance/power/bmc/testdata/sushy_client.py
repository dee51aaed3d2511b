"""Does one action with OpenStack's Redfish client: URL USER PASSWORD ACTION."""
import sys

import sushy

url, user, password, action = sys.argv[1:]
with sushy.auth.SessionAuth(user, password) as session:
    bmc = sushy.Sushy(url, auth=session, verify=False)
    system = bmc.get_system()
    if action == "state":
        print(system.power_state)
    elif action == "netboot":
        system.set_system_boot_options(
            sushy.BootSource.PXE,
            sushy.BootSourceOverrideEnabled.ONCE,
            sushy.BootSourceOverrideMode.UEFI,
        )
    elif action.startswith("http://"):
        drives = system.managers[0].virtual_media.get_members()
        drive = next(d for d in drives if sushy.VirtualMediaType.CD in d.media_types)
        drive.insert_media(action)
        system.set_system_boot_options(sushy.BootSource.CD, sushy.BootSourceOverrideEnabled.ONCE)
        system.reset_system(sushy.ResetType.ON)
        drive.eject_media()
    elif "=" in action:
        system.bios.set_attribute(*action.split("="))
    elif action == "identify":
        system.set_indicator_led(sushy.IndicatorLED.BLINKING)
    else:
        system.reset_system(sushy.ResetType(action))
