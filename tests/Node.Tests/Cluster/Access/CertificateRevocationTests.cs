using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

public sealed class CertificateRevocationTests
{
    private const long Noon = 1_800_000_000_000;

    private static readonly RingDocument Finalized = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)) with { Access = Enforced };

    [Fact]
    public void Stored_format_should_not_change()
    {
        var policy = AccessPolicy.Empty with { Revocations = CertificateRevocations.None.With("a", Noon) with { Forgotten = 5 } };
        var golden = Convert.FromHexString(
            File.ReadAllText(Path.Combine(AkkaKv.Testing.Command.Repository, "tests/Node.Tests/testdata/access-revocation-v1.hex")).Trim());

        Assert.Equal(golden, AccessPolicyCodec.Encode(policy));
        var decoded = AccessPolicyCodec.Decode(golden).Revocations;
        Assert.Equal((Noon, 5), (decoded.Of("a"), decoded.Forgotten));
    }

    [Fact]
    public void Removal_should_store_a_revocation()
    {
        var removed = Enforced.WithoutUserAndCertificates("app", At(Noon));

        var ring = RingCodec.Decode(RingCodec.Encode(AccessEdits.Apply(Finalized, removed)!));
        Assert.Equal(Noon, ring.Access.User("app").Revocations.Of("app"));
        Assert.Null(AccessEdits.Apply(ring, ring.Access.WithoutUserAndCertificates("app", At(Noon + 1))));
    }

    [Fact]
    public void Earlier_time_should_not_undo_a_revocation() => Assert.Equal(
        Noon, Enforced.WithoutCertificates("app", At(Noon)).WithoutCertificates("app", At(Noon - 1)).Revocations.Of("app"));

    [Fact]
    public void Forgotten_name_should_stay_revoked_without_affecting_existing_users()
    {
        var revocations = CertificateRevocations.None.With("app", 1);
        for (var user = 0; user <= CertificateRevocations.MaximumRemovedUsers; user++) revocations = revocations.With($"u{user}", Noon + user);

        var policy = AccessEdits.Apply(Finalized, Enforced with { Revocations = revocations })!.Access;

        Assert.Equal(CertificateRevocations.MaximumRemovedUsers + 1, policy.Revocations.ByUser.Count);
        Assert.Equal((1, 0, 0), (policy.Revocations.Of("app"), policy.Revocations.Of("root"), policy.Revocations.Of("u0")));
        Assert.Equal(Noon, policy.User("u0").Revocations.Of("u0"));
    }

    [Fact]
    public void Restore_should_bring_revocations()
    {
        var access = Enforced.WithoutCertificates("root", At(Noon)).WithoutUserAndCertificates("app", At(Noon));
        var request = TestRestores.Request(TestRestores.Ring() with { Access = access });
        var target = TestRestores.Ring() with { Access = AccessPolicy.Empty.User("root").WithMode(AccessMode.Enforced) };

        var restored = RestoreUsers.Of(RestoreRing.Of(target, request, At(Noon), minimumToken: 1), request);
        Assert.Equal((Noon, 0), (restored.Revocations.Of("app"), restored.Revocations.Of("root")));
    }

    private static DateTimeOffset At(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
}
