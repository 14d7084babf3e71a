using AkkaKv.Protocol;
using k8s;
using k8s.Models;

namespace AkkaKv.Node.Tests;

public sealed class BootstrapTests
{
    private const string Applied = """{"manager":"helm","fieldsV1":{"f:spec":{"f:selector":{},"f:template":{}}}}""";
    private const string Created = """{"manager":"kubectl-create","fieldsV1":{"f:spec":{"f:replicas":{},"f:selector":{}}}}""";
    private const string Status = """{"manager":"kube-controller-manager","fieldsV1":{"f:status":{"f:replicas":{}}}}""";
    private const string Restarted = """{"manager":"kubectl-rollout","fieldsV1":{"f:spec":{"f:template":{}}}}""";
    private const string Scaled = """{"manager":"kubectl","subresource":"scale","fieldsV1":{"f:spec":{"f:replicas":{}}}}""";
    private const string Edited = """{"manager":"kubectl-edit","fieldsV1":{"f:spec":{"f:replicas":{}}}}""";
    private const string Bootstrapped = """{"manager":"akkakv-bootstrap","subresource":"scale","fieldsV1":{"f:spec":{"f:replicas":{}}}}""";

    private static readonly NodeNames ZoneA = NodeNames.OfStatefulSet("kv-a");

    [Theory]
    [InlineData(1, 1, Created, Status)]
    [InlineData(1, 9, Created, Restarted)]
    [InlineData(3, 9, Bootstrapped)]
    [InlineData(1, 1, Applied, Status)]
    [InlineData(1, 2, Applied, Restarted)]
    [InlineData(3, 2, Applied)]
    public void Set_that_was_never_scaled_down_may_be_scaled(int count, int generation, params string[] managers) =>
        Assert.True(Bootstrap.MayScale(Set(count, generation, managers), hasRing: true));

    [Theory]
    [InlineData(0, 2, Scaled)]
    [InlineData(1, 2, Scaled)]
    [InlineData(3, 2, Scaled)]
    [InlineData(1, 3, Edited)]
    [InlineData(0, 1, Created)]
    [InlineData(2, 1, Created)]
    [InlineData(0, 2, Applied)]
    [InlineData(1, 3, Applied, Status)]
    [InlineData(2, 3, Applied)]
    public void Count_that_was_chosen_should_be_kept(int count, int generation, params string[] managers) =>
        Assert.False(Bootstrap.MayScale(Set(count, generation, managers), hasRing: true));

    [Fact]
    public void First_installation_should_start_after_any_number_of_corrections() =>
        Assert.True(Bootstrap.MayScale(Set(count: 1, generation: 9, [Applied]), hasRing: false));

    [Theory]
    [InlineData(RingMemberState.Member, 12)]
    [InlineData(RingMemberState.Joining, 12)]
    [InlineData(RingMemberState.Leaving, 12)]
    [InlineData(RingMemberState.Removed, 2)]
    [InlineData(RingMemberState.Lost, 2)]
    internal void Count_should_include_the_highest_present_member_of_its_own_set(RingMemberState state, int expected)
    {
        RingMember[] members = [Member(1, "kv-a-0"), Member(2, "kv-a-11", state), Member(3, "kv-a-1"), Member(4, "kv-a-b-20")];

        Assert.Equal(expected, Bootstrap.CountForMembers(ZoneA, members, id => id != new ReplicaId(3)));
    }

    [Fact]
    public void Reachable_members_should_need_no_pods() =>
        Assert.Equal(0, Bootstrap.CountForMembers(ZoneA, [Member(1, "kv-a-3"), Member(2, "kv-b-3")], id => id == new ReplicaId(1)));

    [Theory]
    [InlineData(3, 1, 3)]
    [InlineData(3, 3, 1)]
    [InlineData(4, 3, 2)]
    public void First_ring_should_be_divided_among_the_sets(int expectedNodes, int sets, int count) =>
        Assert.Equal(count, Bootstrap.CountForFirstRing(expectedNodes, sets));

    [Theory]
    [InlineData("kv-a-0", "on", true)]
    [InlineData("kv-b-2", "on", true)]
    [InlineData("kv-b-3", "on", false)]
    [InlineData("kv-a-0", "off", false)]
    public void Only_the_first_pods_should_take_part(string name, string bootstrap, bool expected)
    {
        var settings = NodeSettings.FromHocon($$"""
            akkakv.node.name = {{name}}
            akkakv.autoscale { provider = kubernetes, kubernetes { stateful-set = "kv-a,kv-b", bootstrap = {{bootstrap}} } }
            """);

        Assert.Equal(expected, Bootstrap.TakesPart(settings));
    }

    private static RingMember Member(ulong id, string name, RingMemberState state = RingMemberState.Member) =>
        new(name, new ReplicaId(id), "127.0.0.1", 4053, "dc1", "r1", 1, state);

    private static V1StatefulSet Set(int count, int generation, string[] managers) => KubernetesJson.Deserialize<V1StatefulSet>($$"""
        {
          "metadata": { "generation": {{generation}}, "managedFields": [{{string.Join(',', managers)}}] },
          "spec": { "replicas": {{count}} }
        }
        """);
}
