// Bindings generates both versions of abigen's bindings, in generated/v1 and generated/v2. Its
// input is the output of tests/clients/lib/contracts.mjs.
package main

import (
	"encoding/json"
	"errors"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/ethereum/go-ethereum/accounts/abi/abigen"
)

func main() {
	if err := generate(); err != nil {
		log.Fatal(err)
	}
}

func generate() error {
	var contracts map[string]struct {
		ABI      json.RawMessage
		Bytecode string
	}
	if err := json.NewDecoder(os.Stdin).Decode(&contracts); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(contracts))
	var abis, codes []string
	for _, name := range names {
		abis = append(abis, string(contracts[name].ABI))
		codes = append(codes, contracts[name].Bytecode)
	}
	v1, err := abigen.Bind(names, abis, codes, nil, "v1", nil, nil)
	if err != nil {
		return err
	}
	v2, err := abigen.BindV2(names, abis, codes, "v2", nil, nil)
	if err != nil {
		return err
	}
	return errors.Join(write("v1", v1), write("v2", v2))
}

func write(version, source string) error {
	directory := filepath.Join("generated", version)
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(directory, "contracts.go"), []byte(source), 0o644)
}
