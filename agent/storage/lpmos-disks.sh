#!/bin/sh
# Looks after the arrays and data disks of a system that LPMOS has installed.
