using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class WriteRetriesTests
{
    private static readonly Dictionary<string, ClientReply> Replies = new()
    {
        ["written"] = new Written(default, "e", "v"),
        ["timeout"] = new RequestTimeout(1, 2),
        ["unavailable"] = new NotEnoughReplicas(2, 1),
        ["invalid"] = new BadRequest("Invalid."),
        ["stale"] = new StaleWrite(1),
        ["mismatch"] = new VersionMismatch("e", "v"),
        ["recorded mismatch"] = new VersionMismatch("e", "v") { IsRecorded = true },
        ["outdated"] = new PreconditionFailed("e", "v"),
        ["held"] = new LeaseHeld("other", TimeSpan.Zero),
    };

    [Theory]
    [InlineData("timeout", "written", null)]
    [InlineData("timeout", "unavailable", nameof(RequestTimeout))]
    [InlineData("timeout", "invalid", nameof(RequestTimeout))]
    [InlineData("timeout", "stale", nameof(RequestTimeout))]
    [InlineData("timeout", "mismatch", nameof(RequestTimeout))]
    [InlineData("timeout", "recorded mismatch", nameof(VersionMismatch))]
    [InlineData("timeout", "held", nameof(LeaseHeld))]
    [InlineData("unavailable", "unavailable", nameof(NotEnoughReplicas))]
    [InlineData("unavailable", "mismatch", nameof(VersionMismatch))]
    [InlineData("unavailable", "timeout", nameof(RequestTimeout))]
    public async Task Write_should_be_reported_as_rejected_only_if_no_attempt_can_take_effect(string first, string second, string? expected)
    {
        foreach (var put in new Func<IAkkaKvClient, Task>[] { PutInBulkAsync, PutRowAsync })
        {
            await using var client = new ScriptedClient(Replies[first], Replies[second]);
            var error = (AkkaKvException?)await Xunit.Record.ExceptionAsync(() => put(client));

            Assert.Equal(expected, error?.Failure.Error);
            if (first == "timeout") Assert.Equal(client.Ids[0].AsRetry(), client.Ids[1]);
        }
    }

    [Theory]
    [InlineData("written", true)]
    [InlineData("outdated", false)]
    public async Task Journal_should_send_a_new_write_if_the_key_cannot_know_the_result_of_the_first(string third, bool isPut)
    {
        var expired = RequestTimeout.OfExpiredWriteId();
        await using var client = new ScriptedClient(Replies["timeout"], expired, Replies[third]);

        Assert.Equal(isPut, await PutRowAsync(client));
        Assert.Equal(client.Ids[0].AsRetry(), client.Ids[1]);
        Assert.False(client.Ids[2].IsRetry || client.Ids[2].IsSameWriteAs(client.Ids[0]));
    }

    private static Task<long> PutInBulkAsync(IAkkaKvClient client) => client.PutManyAsync(new Dictionary<string, string> { ["key"] = "v" });

    private static Task<bool> PutRowAsync(IAkkaKvClient client)
    {
        var requests = new PersistenceRequests(new ClientStore(client), new(), new WriteIdSource(), client.Options.TimeProvider, () => 0);
        return requests.PutAsync([1], default, default, requests.Begin());
    }

    /// <summary>The last reply arrives after every deadline, so there is no further attempt.</summary>
    private sealed class ScriptedClient(params ClientReply[] replies) : IAkkaKvClient
    {
        public List<WriteId> Ids { get; } = [];

        public AkkaKvOptions Options { get; } = new AkkaKvOptions { TimeProvider = new ImmediateTimers() }.Connected();

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            Ids.Add(((WriteRequest)request).WriteId!.Value);
            if (Ids.Count == replies.Length) ((FakeTimeProvider)Options.TimeProvider).Advance(TimeSpan.FromHours(1));
            return Task.FromResult(replies[Ids.Count - 1]);
        }

        public ValueTask DisposeAsync() => default;
    }

    private sealed class ImmediateTimers : FakeTimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            System.CreateTimer(callback, state, TimeSpan.Zero, period);
    }
}
