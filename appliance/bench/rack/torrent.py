"""torrent.py TORRENT FILE ADDRESS [PEER...]: a BitTorrent client set up for a LAN.

Without peers it seeds FILE. With peers, which stand in for a tracker's answer,
it connects to them on SIGUSR1 and creates FILE.done when it has everything.
"""
import os
import signal
import sys
import time

import libtorrent as lt

PORT = 6881
meta, path, address, *peers = sys.argv[1:]
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])

session = lt.session({
    "listen_interfaces": f"{address}:{PORT}",
    "enable_dht": False,
    "enable_lsd": False,
    "enable_upnp": False,
    "enable_natpmp": False,
    # Plain TCP: uTP yields to other traffic, and encryption costs processor time.
    "enable_outgoing_utp": False,
    "enable_incoming_utp": False,
    "out_enc_policy": int(lt.enc_policy.disabled),
    "unchoke_slots_limit": -1,
    # With the default, long queues, many machines ask the seed for the same piece.
    "request_queue_time": 1,
    "max_out_request_queue": 16,
    "send_buffer_watermark": 32768,
    "send_not_sent_low_watermark": 16384,
    "whole_pieces_threshold": 0,
    "initial_picker_threshold": 0,  # rarest first from the start
    "tick_interval": 100,
})
params = lt.add_torrent_params()
params.ti = lt.torrent_info(meta)
params.ti.rename_file(0, os.path.basename(path))
params.save_path = os.path.dirname(path)
params.flags &= ~(lt.torrent_flags.paused | lt.torrent_flags.auto_managed)
torrent = session.add_torrent(params)


def wait_for(state):
    while torrent.status().state != state:
        time.sleep(0.05)


wait_for(lt.torrent_status.downloading if peers else lt.torrent_status.seeding)
print("ready", flush=True)
signal.sigwait([signal.SIGUSR1])
for peer in peers:
    torrent.connect_peer((peer, PORT))
wait_for(lt.torrent_status.seeding)
open(path + ".done", "w").close()
signal.pause()
