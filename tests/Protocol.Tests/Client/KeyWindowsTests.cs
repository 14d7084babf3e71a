namespace AkkaKv.Protocol.Tests;

/// <summary>The key of the first partition is paced.</summary>
public sealed class KeyWindowsTests
{
    private const int Callers = 800;

    private static readonly Written WithSiblings = new(default, "e", "v") { Siblings = PacedKeys.ManySiblings };

    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), "10.0.0.1:4053");

    public KeyWindowsTests()
    {
        _ = _nodes.Put(0, 2);
        _nodes.Respond(_nodes.Next<Put>(), WithSiblings);
    }

    [Fact]
    public void Other_keys_should_pass_the_waiting_requests()
    {
        PutMany();
        Assert.Equal(KeyWindows.Size, _nodes.TakeSent().Count);

        _ = _nodes.Get(1, 2);

        _nodes.Next<Get>();
    }

    [Fact]
    public void Each_waiting_write_should_be_sent_once_and_in_order()
    {
        var puts = PutMany();

        var sent = ServeAll();

        Assert.All(puts, put => Assert.IsType<Written>(FakeNodes.ReplyOf(put)));
        Assert.Equal(Callers, sent.Count);
        Assert.Equal(sent.Order(), sent);
    }

    [Fact]
    public void One_read_should_run_while_writes_wait()
    {
        PutMany();
        _nodes.TakeSent();

        for (var read = 0; read < Callers; read++) _ = _nodes.Get(0, 2);

        _nodes.Respond(_nodes.Next<Get>(), new NotFound(default));
        _nodes.Next<Get>();
    }

    [Theory]
    [InlineData(800)]
    [InlineData(1_100)]
    public void Write_that_has_waited_too_long_should_be_rejected_without_being_sent(int waitedMilliseconds)
    {
        PutMany();
        var late = _nodes.Put(0, 2, TimeSpan.FromSeconds(1));
        _nodes.Advance(TimeSpan.FromMilliseconds(waitedMilliseconds));

        Assert.Equal(Callers, ServeAll().Count);
        Assert.Equal(OverloadReason.HotKey, Assert.IsType<Overloaded>(FakeNodes.ReplyOf(late)).Reason);
    }

    [Fact]
    public void Closing_the_client_should_end_the_waiting_requests()
    {
        var puts = PutMany();

        _nodes.Dispatcher.Close();

        Assert.All(puts, put => Assert.IsType<NotReady>(FakeNodes.ReplyOf(put)));
    }

    [Fact]
    public void Key_should_have_no_window_once_its_writes_leave_no_siblings()
    {
        _nodes.Advance(PacedKeys.Linger);

        for (var read = 0; read < 10 * KeyWindows.Size; read++) _ = _nodes.Get(0, 2);

        Assert.Equal(10 * KeyWindows.Size, _nodes.TakeSent().Count);
    }

    [Theory]
    [InlineData(PacedKeys.ManyReadSiblings, false, true)]
    [InlineData(2, true, true)]
    [InlineData(2, false, false)]
    public void Reads_that_are_marked_or_find_many_siblings_should_keep_the_window(int siblings, bool isPaced, bool isKept)
    {
        var version = new VersionedValue(default, "", IsDeleted: false, "v");
        _nodes.Advance(PacedKeys.Linger / 2);
        _ = _nodes.Get(0, 2);
        _nodes.Respond(_nodes.Next<Get>(), new Found([.. Enumerable.Repeat(version, siblings)], default, "e", "v", IsSloppy: false) { IsPaced = isPaced });
        _nodes.Advance(PacedKeys.Linger / 2);

        for (var read = 0; read <= KeyWindows.Size; read++) _ = _nodes.Get(0, 2);

        Assert.Equal(isKept ? KeyWindows.Size : KeyWindows.Size + 1, _nodes.TakeSent().Count);
    }

    private List<Task<ClientReply>> PutMany() => [.. Enumerable.Range(0, Callers).Select(_ => _nodes.Put(0, 2))];

    /// <summary>Returns the numbers of the requests in the order in which they were sent.</summary>
    private List<ulong> ServeAll()
    {
        List<ulong> numbers = [];
        while (_nodes.TakeSent() is { Count: > 0 } sent)
        {
            Assert.InRange(sent.Count, 1, KeyWindows.Size);
            numbers.AddRange(sent.Select(request => request.Number));
            foreach (var request in sent) _nodes.Respond(request, WithSiblings);
        }

        return numbers;
    }
}
