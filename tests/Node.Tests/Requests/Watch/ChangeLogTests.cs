using System.Text;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class ChangeLogTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ChangeLog _log;

    public ChangeLogTests() => _log = new ChangeLog(
        new WatchSettings
        {
            MaxWatches = 1,
            BufferBytes = 1,
            LogBytes = 2_000,
            MaxExpiries = 1,
            ResumeWindow = TimeSpan.FromMinutes(2),
            ProgressInterval = TimeSpan.FromSeconds(15),
        },
        _time,
        new Random(1));

    [Fact]
    public void Held_poll_should_receive_each_matching_change_once()
    {
        var start = Subscribe(1, "a", "ab");
        var replies = new List<ReplicaReply>();
        _log.Handle(new ChangePoll(1, start), replies.Add);
        Publish("b");
        Assert.Empty(replies);

        Publish("abc", "b", "a");

        Assert.Equal(["abc", "a"], Assert.IsType<ChangeBatch>(Assert.Single(replies)).Changes.Select(change => Text(change.Key)));
    }

    [Fact]
    public void Changes_should_be_sent_again_until_they_are_acknowledged()
    {
        var start = Subscribe(1, "a");
        Publish("a1");
        var first = Assert.IsType<ChangeBatch>(Ask(new ChangePoll(1, start)));
        Publish("a2");

        Assert.Equal(2, Assert.IsType<ChangeBatch>(Ask(new ChangePoll(1, start))).Changes.Length);
        Assert.Equal("a2", Text(Assert.Single(Assert.IsType<ChangeBatch>(Ask(new ChangePoll(1, first.Through))).Changes).Key));
    }

    [Fact]
    public void Busy_prefix_should_overflow_without_affecting_a_quiet_one()
    {
        var (busy, quiet) = (Subscribe(1, "busy"), Subscribe(2, "quiet"));

        Publish([.. Enumerable.Range(0, 100).Select(number => $"busy{number}")]);
        Publish("quiet2", "quiet1", "quiet2");

        Assert.IsType<ReplicaRefusal>(Ask(new ChangePoll(1, busy)));
        Assert.IsType<ReplicaRefusal>(Replay("busy", busy));
        Assert.Equal(["quiet1", "quiet2"], Assert.IsType<ReplicaKeys>(Replay("quiet", quiet)).Keys.Select(Text));
    }

    [Fact]
    public void Log_should_stop_after_a_silent_session_and_the_resume_window()
    {
        var start = Subscribe(1, "a");
        _time.Advance(TimeSpan.FromMilliseconds(ChangeLog.SessionTimeoutMilliseconds));
        _log.Sweep();
        Publish("a1");
        Assert.IsType<ReplicaRefusal>(Ask(new ChangePoll(1, start)));
        Assert.Single(Assert.IsType<ReplicaKeys>(Replay("a", start)).Keys);

        _time.Advance(TimeSpan.FromMinutes(2));
        _log.Sweep();

        Assert.False(_log.IsActive);
        Subscribe(2, "a");
        Assert.IsType<ReplicaRefusal>(Replay("a", start + 1));
    }

    [Fact]
    public void Invalidation_should_end_sessions_and_replays()
    {
        var start = Subscribe(1, "a");

        _log.Invalidate();

        Assert.IsType<ReplicaRefusal>(Ask(new ChangePoll(1, start)));
        Assert.IsType<ReplicaRefusal>(Replay("a", start));
    }

    private static ReadOnlyMemory<byte> Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span);

    private long Subscribe(ulong session, params string[] prefixes) => Assert.IsType<ChangeSubscribed>(
        Ask(new ChangeSubscribe(session, 1, [.. prefixes.Select(prefix => new KeyFilter(Bytes(prefix), IsPrefix: true))], []))).Position;

    private ReplicaReply? Replay(string prefix, long after) => Ask(new ChangeReplay(Bytes(prefix), after, default));

    private void Publish(params string[] keys) => _log.Publish(keys.Select(key => (Bytes(key), 1UL)));

    private ReplicaReply? Ask(ChangeRequest request)
    {
        ReplicaReply? response = null;
        _log.Handle(request, reply => response = reply);
        return response;
    }
}
