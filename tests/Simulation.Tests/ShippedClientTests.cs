using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>All durations are in virtual time.</summary>
public sealed class ShippedClientTests(ITestOutputHelper output)
{
    [Fact]
    public void Hedges_and_retries_should_lose_no_write() => Seeds.Run(
        output, "client", 20, (seed, trace) => Simulation.RunShippedClient(seed, trace),
        "client hedged a read", "client hedged a write early", "client resent a write", "value kept", "write paced",
        "read started after a fair wait", "write started after a fair wait", "fair wait expired");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Oracle_should_find_an_early_hedge_without_a_retry_mark() => Seeds.Find(output, "EarlyHedgeNotMarked", (1, 2_000), seed =>
    {
        var fault = Xunit.Record.Exception(() => Simulation.RunShippedClient(seed, trace: null, omitsEarlyRetryFlags: true));
        if (fault?.Message.Contains("which no writer had seen", StringComparison.Ordinal) == true) throw fault;
    });

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Hung_node_should_not_delay_majority_writes_until_it_is_silent(int nodes)
    {
        var simulation = Simulation.With(Faults.None, seed: 1, nodes, isModelled: false);
        var client = new ShippedClient(simulation);
        client.WarmUpWrites();

        simulation.Nodes[0].Pause();
        var results = Measure(simulation, client.Send, number => new Put($"key{number}", "v"));

        Assert.Contains("client hedged a write early", simulation.Checker.Coverage.Keys);
        Assert.InRange(results.Max(result => result.Milliseconds), 1, 0.8 * SimRouterPort.FailoverMilliseconds);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Hung_node_should_delay_reads_by_two_hedges_and_writes_by_one_verdict(int nodes)
    {
        var simulation = Simulation.With(Faults.None, seed: 1, nodes, isModelled: false);
        var client = new ShippedClient(simulation);
        client.WarmUp(reads: 3_000);

        simulation.Nodes[0].Pause();
        var results = Measure(simulation, client.Send, number => number % 2 == 0 ? new Get($"missing{number}") : new Put($"key{number}", "v"));

        Assert.InRange(results.Where(result => result.Reply is NotFound).Max(result => result.Milliseconds), 1, 35);
        Assert.InRange(results.Where(result => result.Reply is Written).Max(result => result.Milliseconds), 1, 1.6 * SimRouterPort.FailoverMilliseconds);
    }

    [Fact]
    public void Hung_node_should_delay_forwarded_reads_by_two_hedges()
    {
        var simulation = Simulation.With(Faults.None, seed: 1, nodes: 6, isModelled: false);
        new ShippedClient(simulation).WarmUp(reads: 3_000);
        for (var round = 0; round < 5; round++) Measure(simulation, Send, number => new Get($"key{number}"));

        simulation.Nodes[0].Pause();
        var results = Measure(simulation, Send, number => new Get($"key{number}"));

        Assert.InRange(results.Max(result => result.Milliseconds), 1, 40);

        void Send(ClientRequest request, Action<ClientReply> reply) => simulation.Submit(simulation.Nodes[1], new Call { Request = request }, reply);
    }

    /// <summary>Sends a request every millisecond. All of them must succeed.</summary>
    private static List<(ClientReply Reply, double Milliseconds)> Measure(
        Simulation simulation, Action<ClientRequest, Action<ClientReply>> send, Func<int, ClientRequest> requestOf)
    {
        const int count = 300;
        List<(ClientReply Reply, double Milliseconds)> results = [];
        for (var number = 0; number < count; number++)
        {
            var sentAt = simulation.Events.Now;
            send(requestOf(number), reply => results.Add((reply, (simulation.Events.Now - sentAt) / 1_000.0)));
            simulation.Wait(1);
        }

        simulation.RunUntil(() => results.Count == count, "all requests were answered");
        Assert.DoesNotContain(results, result => result.Reply is RequestFailure);
        return results;
    }
}
