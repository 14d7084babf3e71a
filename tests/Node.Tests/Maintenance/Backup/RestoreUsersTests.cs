using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestRestores;

namespace AkkaKv.Node.Tests;

public sealed class RestoreUsersTests
{
    private static readonly RingDocument Source = Ring() with { Access = Policy(AccessMode.Enforced, "app", "root") };

    [Fact]
    public void Cluster_without_users_should_receive_them_but_keep_its_mode()
    {
        var request = Request(Source with { Access = Source.Access.WithMode(AccessMode.Permissive) }, overwrite: true);

        var policy = RestoreUsers.Of(Ring(), request);

        Assert.Equal(AccessMode.Off, policy.Mode);
        Assert.Equal(["app", "root"], RestoreUsers.Restored(policy, request));
        Assert.Empty(RestoreUsers.Warnings(policy, request));
    }

    [Theory]
    [InlineData("")]
    [InlineData("app/")]
    public void Protected_backup_should_be_restored_only_to_a_cluster_that_enforces_access_control(string prefix)
    {
        Assert.Contains("'akkakv user init NAME'", Assert.Throws<RingChangeException>(() => Begin(AccessPolicy.Empty)).Message, StringComparison.Ordinal);
        var permissive = Assert.Throws<RingChangeException>(() => Begin(Policy(AccessMode.Permissive, "root")));
        Assert.Contains("'akkakv user mode enforced'", permissive.Message, StringComparison.Ordinal);
        Assert.Equal(AccessMode.Enforced, Begin(Policy(AccessMode.Enforced)).Access.Mode);

        RingDocument Begin(AccessPolicy target) =>
            RestoreRing.Of(Ring() with { Access = target }, Request(Source, prefix: prefix), TakenAt, minimumToken: 1);
    }

    [Fact]
    public void New_cluster_should_keep_its_own_user_of_the_same_name()
    {
        var (target, request) = (Ring() with { Access = Policy(AccessMode.Enforced, "root") }, Request(Source));

        var policy = RestoreUsers.Of(target, request);

        Assert.Equal((AccessMode.Enforced, target.Access.Users[0]), (policy.Mode, policy.Find("root")));
        Assert.Equal(["app"], RestoreUsers.Restored(policy, request));
        Assert.Contains("its own: root.", Assert.Single(RestoreUsers.Warnings(policy, request)), StringComparison.Ordinal);
    }

    [Fact]
    public void Removed_user_should_not_return()
    {
        var original = Source with { Access = Source.Access.WithoutUser("app") };
        var inUse = Ring() with { Access = original.Access };

        Assert.Same(original.Access, RestoreUsers.Of(original, Request(Source)));
        Assert.Same(inUse.Access, RestoreUsers.Of(inUse, Request(Source, overwrite: true)));
    }

    [Fact]
    public void Prefix_restore_should_add_no_users() => Assert.Empty(RestoreUsers.Of(Ring(), Request(Source, prefix: "app/")).Users);

    private static AccessPolicy Policy(AccessMode mode, params string[] names) => new(
        mode, [.. names.Select(name => new AccessUser(name, Passwords.Hash("password", iterations: 1), [new([], AccessRight.Admin)]))]);
}
