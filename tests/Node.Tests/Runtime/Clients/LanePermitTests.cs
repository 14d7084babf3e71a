using Akka.Actor;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class LanePermitTests
{
    private const int Bytes = Admission.LargeBytes;

    [Fact]
    public async Task Lane_should_release_each_permit_exactly_once()
    {
        await using var cluster = await OneNode.StartAsync();
        var traffic = cluster[0].Running.Parts.Traffic;
        var connection = traffic.Monitor.Clients.Open("lane", ClientRegistry.LocalAddress, () => { });
        var port = new AdmittingPort(traffic.Admission);
        var requests = new LaneRequests(traffic, connection, ActorRefs.Nobody, port, TimeSpan.FromMinutes(1));

        Send(number: 1);
        Send(number: 2);
        Send(number: 3);
        Assert.Equal(3 * Bytes, traffic.Admission.Bytes);

        Send(number: 3);
        Assert.Equal(4 * Bytes, traffic.Admission.Bytes);

        requests.Finish(3, new RequestTimeout(0, 0));
        requests.Finish(3, new RequestTimeout(0, 0));
        Assert.Equal(2 * Bytes, traffic.Admission.Bytes);

        requests.Close();
        Assert.Equal(0, traffic.Admission.Bytes);
        await Eventually.HoldsAsync(() => traffic.Admission.Count == 0, "no request is still counted");

        void Send(ulong number)
        {
            var put = new Put("key", "value");
            requests.Admit(new LaneRequest(number, put, null), requests.Arrive(put, Caller.Anonymous, null), Bytes);
        }
    }

    [Fact]
    public async Task Request_for_a_paced_key_should_not_use_the_window_of_its_tenant()
    {
        await using var cluster = await OneNode.StartAsync();
        var parts = cluster[0].Running.Parts;
        var admission = new Admission(maximum: 100, TimeSpan.FromSeconds(1), new FakeTimeProvider());
        admission.Paced.Observe(Token.Of("hot"u8), Overloaded.Of(OverloadReason.HotKey));
        var gate = new MessageGate(parts.Context, parts.Traffic.Monitor, admission);
        using var connection = parts.Traffic.Monitor.Clients.Open("lane", ClientRegistry.LocalAddress, () => { });
        using var overload = await NodeOverload.BeginAsync(cluster);

        Assert.Equal(1, CostOf(new Get("other")));
        Assert.Equal(0, CostOf(new Get("hot")));

        int CostOf(Get get) => gate.Start(gate.Arrive(connection.SourceOf(Caller.Anonymous, null), get), get, hasWaited: false).Ticket.Permit.Cost;
    }

    private sealed class AdmittingPort(Admission admission) : ILaneRequestPort
    {
        public RequestFailure? Run(in LaneRequest request, ref AdmissionPermit permit) =>
            admission.TryEnter(ref permit) ? null : Overloaded.Of(OverloadReason.Requests);

        public bool CanWait(IProtocolMessage request) => false;

        public void Reject(ulong number, RequestFailure failure) => Assert.Fail(failure.Message);
    }
}
