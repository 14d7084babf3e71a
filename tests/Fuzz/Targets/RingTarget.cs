using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Fuzz;

/// <summary>The ring document, with its access policy. A ring that passes validation must be able to route a request.</summary>
internal sealed class RingTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds()
    {
        var password = new PasswordHash(1, [.. new byte[PasswordHash.SaltBytes]], [.. new byte[PasswordHash.HashBytes]]);
        var policy = new AccessPolicy(AccessMode.Enforced,
        [
            new AccessUser("app", password, [new([.. "app/"u8], AccessRight.Write), new([.. "shared/"u8], AccessRight.Read)]),
            new AccessUser("root", password, [new([], AccessRight.Admin)]),
        ]);
        var rings = GoldenFiles.Hex("ring-document").Where(file => Run([.. file])).ToList();
        return rings.Append(RingCodec.Encode(RingCodec.Decode(rings[^1]) with { Access = policy }));
    }

    public override bool Run(byte[] input)
    {
        if (!TryParse(() => RingCodec.Decode(input), out var document)) return false;
        AssertRoundTrip(document, RingCodec.Encode, bytes => RingCodec.Decode(bytes));
        if (!TryParse(() => new Ring(document), out var ring)) return false;

        foreach (var token in (Token[])[new(0), new(ulong.MaxValue)])
        {
            var partition = ring.PartitionOf(token);
            Assert.NotEmpty(ring.OwnersOf(partition));
            Assert.NotNull(ring.MajorityOf(partition));
            Assert.NotNull(ring.RequirementOf(partition, default, byDefault: 1, ring.DataCenters[0], isWrite: true));
            Assert.All(ring.FallbacksOf(partition, ring.DataCenters[0]), fallback =>
                Assert.DoesNotContain(fallback.ReplicaId, ring.WriteOwnerIdsOf(partition)));
        }

        return true;
    }
}
