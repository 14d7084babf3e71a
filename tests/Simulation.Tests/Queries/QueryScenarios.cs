using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Queries in a cluster without random faults. All times are simulated.</summary>
public sealed class QueryScenarios
{
    private static readonly QueryIndex Query = new("by-user") { EqualTo = "ann" };

    private Simulation _simulation = null!;

    [Fact]
    public void Query_should_find_a_write_whose_hints_have_not_been_delivered()
    {
        var owners = WriteToOneOwner();

        Assert.All(_simulation.Nodes, node => Assert.Equal(["key"], KeysOf(Ask(node, Query))));
        Assert.DoesNotContain(owners.Take(2), owner => owner.Disk.Rows.ContainsKey("key"));
    }

    [Fact]
    public void Query_should_wait_for_a_slow_owner_if_the_others_await_hints()
    {
        var owners = WriteToOneOwner();
        _simulation.Network.Stall(owners[2], owners[0], microseconds: 600_000);

        Assert.Equal(["key"], KeysOf(Ask(owners[0], Query)));
    }

    [Fact]
    public void Owners_that_await_hints_should_form_no_quorum()
    {
        var owners = WriteToOneOwner();
        Crash(owners[2]);

        Assert.IsType<NotEnoughReplicas>(Ask(owners[0], Query));
        Assert.True(Assert.IsType<KeyPage>(Ask(owners[0], Query with { AllowIncomplete = true })).IsIncomplete);
    }

    [Fact]
    public void Member_that_has_yet_to_report_its_hints_should_not_fail_a_query()
    {
        Start(nodes: 5);
        var owners = _simulation.OwnersOf("key");
        Put(owners[0], "key");
        var fallback = _simulation.Nodes.Except(owners).First();
        foreach (var owner in owners) owner.CatchUp.Opened(fallback.Id);

        Assert.Equal(["key"], KeysOf(Ask(owners[0], Query)));
    }

    [Fact]
    public void Query_without_a_quorum_should_fail_at_once_or_return_what_is_reachable()
    {
        Start(nodes: 5);
        string[] keys = [.. Enumerable.Range(10, 20).Select(number => $"key{number}")];
        var owners = _simulation.OwnersOf(keys[0]);
        foreach (var key in keys) Put(owners[0], key);
        Crash(owners[1], owners[2]);
        var began = _simulation.Events.Now;

        Assert.IsType<NotEnoughReplicas>(Ask(owners[0], Query));
        var page = Assert.IsType<KeyPage>(Ask(owners[0], Query with { AllowIncomplete = true }));

        Assert.InRange(_simulation.Events.Now - began, 0, 100_000);
        Assert.True(page.IsIncomplete);
        Assert.Equal(keys, KeysOf(page));
    }

    [Fact]
    public void Incomplete_query_should_not_wait_for_its_timeout_if_two_nodes_hang()
    {
        Start(nodes: 3);
        var node = _simulation.Nodes[0];
        Put(node, "key");
        _simulation.Network.Drops = (from, to, _) => from != to;

        var page = Assert.IsType<KeyPage>(Ask(node, Query with { AllowIncomplete = true }));

        Assert.True(page.IsIncomplete);
        Assert.Equal(["key"], KeysOf(page));
    }

    [Fact]
    public void Query_should_need_only_its_own_data_center()
    {
        Start(nodes: 6, dataCenters: 2);
        var node = _simulation.Nodes[0];
        Crash([.. _simulation.Nodes.Where(other => other.DataCenter != node.DataCenter), _simulation.Nodes[2]]);
        Put(node, "key");

        var page = Assert.IsType<KeyPage>(Ask(node, Query));

        Assert.False(page.IsIncomplete);
        Assert.Equal(["key"], KeysOf(page));
    }

    [Fact]
    public void Query_of_an_unknown_index_should_name_the_command()
    {
        Start(nodes: 3);

        var failure = Assert.IsType<BadRequest>(Ask(_simulation.Nodes[0], Query with { Index = "other" }));

        Assert.Contains("akkakv cluster index", failure.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<string> KeysOf(ClientReply reply) =>
        Assert.IsType<KeyPage>(reply).Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span));

    private void Start(int nodes, int dataCenters = 1)
    {
        _simulation = Simulation.With(Faults.None, seed: 1, nodes, isModelled: false, dataCenters: dataCenters);
        QueryRun.Declare(_simulation, Query.Index, "key", "$.user");
        foreach (var node in _simulation.Nodes) node.TakeRing(_simulation.Ring);
        foreach (var node in _simulation.Nodes) node.Disk.Keys!.CompletesFields = true;
        _simulation.RunUntilQuiet();
    }

    /// <summary>Returns the key's owners, which are all up. The first two await its hints.</summary>
    private IReadOnlyList<SimNode> WriteToOneOwner()
    {
        Start(nodes: 5);
        var owners = _simulation.OwnersOf("key");
        Crash(owners[0], owners[1]);
        Put(owners[2], "key");
        _simulation.HandsOver = false;
        owners[0].Start();
        owners[1].Start();
        _simulation.DetectFailures();
        _simulation.Wait(200);
        return owners;
    }

    private void Crash(params SimNode[] nodes)
    {
        foreach (var node in nodes) node.Crash();
        _simulation.DetectFailures();
    }

    private void Put(SimNode node, string key)
    {
        Assert.IsType<Written>(_simulation.Answer(node, new Call { Request = new Put(key, """{"user":"ann"}""") }));
        _simulation.Wait(50);
    }

    private ClientReply Ask(SimNode node, QueryIndex query)
    {
        ClientReply? answer = null;
        node.Coordinate(query, remainingMilliseconds: 5_000, reply => answer = reply);
        _simulation.RunUntil(() => answer is not null, "the query has ended");
        return answer!;
    }
}
