// Package raid plans changes of hardware RAID volumes, and checks them against fresh readings. It sends nothing.
package raid
