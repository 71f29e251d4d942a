package workload

import (
	"slices"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/consensus/misc/eip4844"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto/kzg4844"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"praline/tests/internal/check"
)

// All transactions carry the same blob, because its proofs take seconds to compute.
var (
	blob       = kzg4844.Blob{1: 0xb1, 33: 0x0b}
	commitment = sync.OnceValues(func() (kzg4844.Commitment, error) {
		return kzg4844.BlobToCommitment(&blob)
	})
	cellProofs = sync.OnceValues(func() ([]kzg4844.Proof, error) {
		return kzg4844.ComputeCellProofs(&blob)
	})
)

// fillWithBlobs sends more blobs than a block holds, which also raises the excess blob gas.
func (w *Workload) fillWithBlobs() {
	const perTransaction = 3
	sidecar := Sidecar(w.t, perTransaction, w.rules().IsOsaka)
	for range eip4844.MaxBlobsPerBlock(w.config, w.head.Time+BlockTime)/perTransaction + 1 {
		sender, call := pick(w, senders...), w.programCall()
		tip, feeCap := w.fees()
		w.deliver(types.MustSignNewTx(sender.Key, types.LatestSigner(w.config), &types.BlobTx{
			Nonce: w.nonce(sender), To: *call.to, Data: call.data,
			Gas: w.gasLimit(sender, call, nil, nil), GasTipCap: tip, GasFeeCap: feeCap,
			BlobFeeCap: uint256.NewInt(params.GWei), BlobHashes: sidecar.BlobHashes(),
			Sidecar: sidecar,
		}))
	}
}

// Sidecar returns a number of blobs with their proofs.
func Sidecar(t testing.TB, count int, hasCellProofs bool) *types.BlobTxSidecar {
	committed := check.Must(commitment())(t)
	sidecar := &types.BlobTxSidecar{
		Blobs:       slices.Repeat([]kzg4844.Blob{blob}, count),
		Commitments: slices.Repeat([]kzg4844.Commitment{committed}, count),
	}
	if hasCellProofs {
		sidecar.Version = types.BlobSidecarVersion1
		sidecar.Proofs = slices.Repeat(check.Must(cellProofs())(t), count)
	} else {
		proof := check.Must(kzg4844.ComputeBlobProof(&blob, committed))(t)
		sidecar.Proofs = slices.Repeat([]kzg4844.Proof{proof}, count)
	}
	return sidecar
}
