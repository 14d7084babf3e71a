using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Unread responses are limited to 800 bytes in total and 100 per client.</summary>
public sealed class UnreadResponsesTests
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly UnreadResponses _unread;
    private readonly List<string> _cut = [];

    public UnreadResponsesTests() => _unread = new UnreadResponses(MemoryAccount.Standalone(800), _time);

    [Fact]
    public void Client_that_takes_nothing_should_be_cut_off_for_others_but_not_at_once()
    {
        for (var client = 0; client < 8; client++) Assert.NotNull(Begin($"{client}"));
        Assert.Null(Begin("next"));
        _time.Advance(UnreadResponses.Patience);
        Assert.NotNull(Begin("next"));
        Assert.Equal(["0"], _cut);
        Assert.Equal(800, _unread.Bytes);
    }

    [Fact]
    public void Client_that_takes_something_should_be_spared()
    {
        var slow = Begin("slow")!;
        for (var client = 1; client < 8; client++) Begin($"{client}");
        _time.Advance(UnreadResponses.Patience);
        slow.Moved();
        Begin("next");
        Assert.Equal(["1"], _cut);
    }

    [Fact]
    public void One_client_should_have_a_bound_of_its_own()
    {
        Begin("greedy");
        Begin("other");
        Assert.Null(Begin("greedy"));
        _time.Advance(UnreadResponses.Patience);
        Assert.NotNull(Begin("greedy"));
        Assert.Equal(["greedy"], _cut);
    }

    [Fact]
    public void What_was_taken_should_make_limiter_and_a_single_answer_always_have_it()
    {
        var large = Begin("a", 5_000)!;
        Assert.Null(Begin("b"));
        large.Dispose();
        large.Dispose();
        Assert.Equal(0, _unread.Bytes);
        Assert.NotNull(Begin("b"));
    }

    private UnreadResponses.PendingResponse? Begin(string client, long bytes = 100) => _unread.TryBegin(client, bytes, _ => _cut.Add(client));
}
