package bootmenu

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

// test is GRUB's command of that name. Unlike a shell's it never fails: it reads from left to right, takes
// the longest test that fits, and joins neighbours by "and".
func (r *run) test(args []string) error {
	if len(args) > 0 && args[len(args)-1] == "]" {
		args = args[:len(args)-1]
	}
	holds, _, err := r.expression(args, 0)
	r.status = statusOf(holds)
	return err
}

// expression evaluates up to a closing parenthesis, and returns what follows it.
func (r *run) expression(args []string, depth int) (holds bool, rest []string, err error) {
	if depth > maxNesting {
		return false, nil, errors.New("the GRUB menu is nested too deeply")
	}
	earlier, all, negated := false, true, false
	for len(args) > 0 {
		var value bool
		switch first := args[0]; {
		case len(args) > 2 && isComparison(args[1]):
			value, err = compare(first, args[1], args[2])
			args = args[3:]
		case len(args) > 1 && (first == "-n" || first == "-z"):
			value, args = (args[1] == "") == (first == "-z"), args[2:]
		case len(args) > 1 && slices.Contains([]string{"-d", "-e", "-f", "-s"}, first):
			value, err = r.testFile(first, args[1])
			args = args[2:]
		case first == ")":
			return earlier || all, args[1:], nil
		case first == "(":
			value, args, err = r.expression(args[1:], depth+1)
		case first == "!":
			negated, args = !negated, args[1:]
			continue
		case first == "-a":
			args = args[1:]
			continue
		case first == "-o":
			earlier, all, args = earlier || all, true, args[1:]
			continue
		default:
			value, args = first != "", args[1:]
		}
		if err != nil {
			return false, nil, err
		}
		all, negated = all && value != negated, false
	}
	return earlier || all, nil, nil
}

// comparisons has the results of cmp.Compare for which each holds. Those with a dash compare numbers.
var comparisons = map[string][]int{
	"=": {0}, "==": {0}, "!=": {-1, 1}, "<": {-1}, "<=": {-1, 0}, ">": {1}, ">=": {0, 1},
	"-eq": {0}, "-ne": {-1, 1}, "-lt": {-1}, "-le": {-1, 0}, "-gt": {1}, "-ge": {0, 1},
}

func isComparison(op string) bool {
	return comparisons[op] != nil || op == "-pgt" || op == "-plt" || strings.HasPrefix(op, "-nt") || strings.HasPrefix(op, "-ot")
}

func compare(a, op, b string) (bool, error) {
	if op[0] != '-' {
		return slices.Contains(comparisons[op], cmp.Compare(a, b)), nil
	}
	x, errX := strconv.ParseInt(cmp.Or(a, "0"), 0, 32)
	y, errY := strconv.ParseInt(cmp.Or(b, "0"), 0, 32)
	if comparisons[op] == nil || errX != nil || errY != nil {
		return false, fmt.Errorf("cannot evaluate the test %.40q in the GRUB menu", a+" "+op+" "+b)
	}
	return slices.Contains(comparisons[op], cmp.Compare(x, y)), nil
}

func (r *run) testFile(op, name string) (bool, error) {
	file, err := r.file(name)
	if err != nil || !file.exists() {
		return false, err
	}
	start, err := file.Files.ReadFile(file.Path, 1)
	if err == nil {
		return op == "-e" || op == "-f" || (op == "-s" && len(start) > 0), nil
	}
	if _, notFolder := file.Files.List(file.Path); notFolder != nil {
		return false, fmt.Errorf("cannot read %s: %w", file.Path, err)
	}
	return op == "-e" || op == "-d", nil
}

var (
	setOption = lazyregexp.New(`^--set=(?:(\d):)?(\w+)$`)
	// plainPattern is short, and has nothing that Go and the GNU library take in different ways.
	plainPattern = lazyregexp.New(`^(?:[^\\|{]|\\[().]){1,128}$`)
)

// match is the command regexp, which stores what the groups of a pattern have matched.
func (r *run) match(args []string) error {
	unknown := errors.New("the GRUB menu uses an unsupported form of the regexp command")
	n := len(args) - 2
	if n < 0 || !plainPattern.MatchString(args[n]) {
		return unknown
	}
	if err := r.spend(fileWork + len(args[n])*len(args[n+1])); err != nil {
		return err
	}
	pattern, err := regexp.CompilePOSIX(args[n])
	if err != nil {
		return unknown
	}
	groups := pattern.FindStringSubmatch(args[n+1])
	r.status = statusOf(groups != nil)
	for _, option := range args[:n] {
		set := setOption.FindStringSubmatch(option)
		if set == nil {
			return unknown
		}
		group := int(cmp.Or(set[1], "1")[0] - '0')
		if group > pattern.NumSubexp() {
			return unknown
		}
		if groups != nil {
			r.vars[set[2]] = groups[group]
		}
	}
	return nil
}
