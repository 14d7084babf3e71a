using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class AccessEditsTests
{
    private static readonly RingDocument Initial = Rings.Of(new(1), new(2), new(3), new(4));

    [Fact]
    public void Stored_format_should_not_change()
    {
        var hash = new PasswordHash(600_000, [.. Enumerable.Repeat((byte)1, 16)], [.. Enumerable.Repeat((byte)2, 32)]);
        var policy = AccessPolicy.Empty.WithMode(AccessMode.Enforced).WithUser("a", hash).Grant("a", AccessRight.Write, "p/");
        var expected = "0802" + "1243" + "0A0161" + "10C0CF24" + "1A10" + string.Concat(Enumerable.Repeat("01", 16))
            + "2220" + string.Concat(Enumerable.Repeat("02", 32)) + "2A06" + "0A02702F" + "1002";

        Assert.Equal(expected, Convert.ToHexString(AccessPolicyCodec.Encode(policy)));
        Assert.Equal(expected, Convert.ToHexString(AccessPolicyCodec.Encode(AccessPolicyCodec.Decode(Convert.FromHexString(expected)))));
        Assert.All(
            ["0803" + expected[4..], expected[..^2] + "04", expected + expected[4..], expected[..^2], "12030A0161"],
            invalid => Assert.Throws<InvalidDataException>(() => AccessPolicyCodec.Decode(Convert.FromHexString(invalid))));
    }

    [Fact]
    public void Stored_format_of_a_rotation_should_not_change()
    {
        var old = new PasswordHash(600_000, [.. Enumerable.Repeat((byte)1, 16)], [.. Enumerable.Repeat((byte)2, 32)]);
        var policy = AccessPolicy.Empty.WithUser("a", old).WithRotatedPassword("a", old with { Hash = [.. Enumerable.Repeat((byte)3, 32)] });
        var golden = Convert.FromHexString(
            File.ReadAllText(Path.Combine(AkkaKv.Testing.Command.Repository, "tests/Node.Tests/testdata/access-rotation-v1.hex")).Trim());

        Assert.Equal(golden, AccessPolicyCodec.Encode(policy));
        Assert.Equal(old, AccessPolicyCodec.Decode(golden).Require("a").OldPassword);
    }

    [Fact]
    public void User_should_have_at_most_two_passwords()
    {
        var next = Passwords.HashLike("next password", TestPolicy.Enforced.Require("app").Password);
        var rotating = TestPolicy.Enforced.WithRotatedPassword("app", next);
        var ring = AccessEdits.Apply(Initial, rotating)!;

        Assert.Null(AccessEdits.Apply(ring, rotating.WithRotatedPassword("app", next)));
        Assert.Throws<RingChangeException>(() => rotating.WithRotatedPassword("app", Passwords.HashLike("third password", next)));
        Assert.Throws<RingChangeException>(() => TestPolicy.Enforced.WithRotatedPassword("root", next));
    }

    [Fact]
    public void First_admin_should_be_added_only_to_a_cluster_without_users()
    {
        var password = Passwords.Hash("a password", iterations: 1);
        var policy = AccessPolicy.Empty.WithFirstAdmin("root", password);

        Assert.Equal((AccessMode.Enforced, true), (policy.Mode, Assert.Single(policy.Users).IsClusterAdmin));
        Assert.Equal(AccessPolicyCodec.Encode(policy), AccessPolicyCodec.Encode(policy.WithFirstAdmin("root", password)));
        Assert.Throws<RingChangeException>(() => AccessPolicy.Empty.User("root").WithFirstAdmin("root", password));
        Assert.Throws<RingChangeException>(() => policy.WithFirstAdmin("other", password));
    }

    [Fact]
    public void Policy_should_survive_every_other_ring_change()
    {
        var ring = AccessEdits.Apply(Initial, TestPolicy.Enforced)!;
        var moving = RingChange.Apply(ring, [new LeaveEdit("n4")]);
        RingDocument[] later =
        [
            moving, RingChange.Cancelled(moving), RingRecovery.AfterLoss(moving, ["n1", "n2"]), RingRecovery.AfterRestore(ring),
            RingChange.Apply(ring, [new PartitionsEdit(32), new ReplicasEdit(2), new RuleEdit([1], ConflictPolicy.Strong)]),
        ];
        Assert.All(later, next => Assert.Equal(
            AccessPolicyCodec.Encode(TestPolicy.Enforced), AccessPolicyCodec.Encode(RingCodec.Decode(RingCodec.Encode(next)).Access)));
    }

    [Fact]
    public void Change_should_leave_moves_alone()
    {
        var moving = RingChange.Apply(Initial, [new LeaveEdit("n4")]);
        var next = AccessEdits.Apply(moving, TestPolicy.Enforced)!;

        Assert.Equal((moving.Epoch + 1, moving.Partitions), (next.Epoch, next.Partitions));
        Assert.Null(AccessEdits.Apply(next, TestPolicy.Enforced));
        Assert.Null(AccessEdits.Apply(Initial, AccessPolicy.Empty));
    }

    [Fact]
    public void Policy_that_locks_everyone_out_or_is_too_large_should_be_refused()
    {
        var policy = TestPolicy.Enforced;
        var large = Enumerable.Range(0, 10).Aggregate(policy, (all, user) => WithGrants(all.User($"u{user}"), $"u{user}", 60, 1_000));
        (AccessPolicy Policy, string Message)[] refused =
        [
            (policy.WithoutUser("root"), "at least one user"),
            (policy.Grant("root", AccessRight.Write, "").Grant("app", AccessRight.Admin, "app/"), "at least one user"),
            (Enumerable.Range(0, AccessPolicy.MaximumUsers).Select(user => $"u{user}").Aggregate(policy, TestPolicy.User), "1000 users"),
            (WithGrants(policy, "app", AccessPolicy.MaximumGrants, 5), "64 grants"),
            (large, "512 KiB"),
        ];
        Assert.All(refused, each => Assert.Contains(
            each.Message, Assert.Throws<RingChangeException>(() => AccessEdits.Apply(Initial, each.Policy)).Message, StringComparison.Ordinal));

        static AccessPolicy WithGrants(AccessPolicy policy, string name, int count, int bytes) =>
            Enumerable.Range(0, count).Aggregate(policy, (all, grant) => all.Grant(name, AccessRight.Read, $"{grant}".PadLeft(bytes)));
    }
}
