// Package praline runs the binary that the variable PRALINE names.
package praline

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/ethereum/go-ethereum/core"

	"praline/tests/internal/check"
)

// Cluster is a process that runs until its test ends.
type Cluster struct {
	// Nodes lists the nodes that are alive.
	Nodes []*Node
}

// Command prepares a run of the binary in an empty directory, where it finds no config.
func Command(t testing.TB, flags ...string) *exec.Cmd {
	t.Helper()
	binary := os.Getenv("PRALINE")
	if binary == "" {
		t.Skip("PRALINE does not name a binary")
	}
	command := exec.Command(binary, flags...)
	command.Dir = t.TempDir()
	return command
}

// Start runs a cluster on free ports, and waits until each node listens.
func Start(t testing.TB, size int, flags ...string) *Cluster {
	t.Helper()
	command := Command(t, append([]string{
		"--nodes", strconv.Itoa(size), "--port", "0", "--json", "--exit-with-stdin",
		"--allow-faults", "--write-timeout", strconv.FormatInt(check.Patience.Milliseconds(), 10),
	}, flags...)...)
	command.Stderr = os.Stderr
	stdin := check.Must(command.StdinPipe())(t)
	stdout := check.Must(command.StdoutPipe())(t)
	check.NoError(t, command.Start())
	t.Cleanup(func() {
		stdin.Close()
		check.NoError(t, command.Wait())
	})

	cluster := new(Cluster)
	for lines := json.NewDecoder(stdout); len(cluster.Nodes) < size; {
		var line struct{ Event, Node, Address string }
		check.NoError(t, lines.Decode(&line))
		if line.Event == "listening" {
			cluster.Nodes = append(cluster.Nodes, dial(t, line.Node, line.Address))
		}
	}
	go io.Copy(io.Discard, stdout)
	return cluster
}

// GenesisFlag writes a genesis file, and returns the flag that loads it.
func GenesisFlag(t testing.TB, genesis *core.Genesis) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "genesis.json")
	check.NoError(t, os.WriteFile(path, check.Must(json.Marshal(genesis))(t), 0o600))
	return "--genesis=" + path
}

// KillLeader kills the leader, and returns it without waiting for a successor.
func (c *Cluster) KillLeader(t testing.TB) *Node {
	t.Helper()
	var index int
	check.Eventually(t, "a leader", func() bool {
		name := Ask[string](t, c.Nodes[0], "cluster_leader")
		index = slices.IndexFunc(c.Nodes, func(node *Node) bool { return node.name == name })
		return index >= 0
	})
	leader := c.Nodes[index]
	c.Nodes = slices.Delete(c.Nodes, index, index+1)
	c.Nodes[0].Do(t, "cluster_kill", leader.name)
	check.Eventually(t, "the leader's death", func() bool {
		_, err := leader.ChainID(t.Context())
		return err != nil
	})
	return leader
}

// Restart brings back a node that was killed.
func (c *Cluster) Restart(t testing.TB, node *Node) {
	t.Helper()
	c.Nodes[0].Do(t, "cluster_restart", node.name)
	c.Nodes = append(c.Nodes, node)
}
