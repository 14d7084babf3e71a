using System.Net;
using System.Net.Sockets;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A stream client and server, connected over loopback.</summary>
public sealed class RowStreamTests : IDisposable
{
    private static readonly ReplicaId Source = new(2);
    private static readonly LaneHello Hello = new(Guid.Empty, new ReplicaId(1), "n1", Session: 77, RingEpoch: 1, Starts: 1);
    private static readonly RowStreamRequest Everything = new(new RepairRange(0, 1, 0)) { FrameBytes = 1000 };

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly LaneSessions _sessions = new();
    private readonly PurgeTable _purges = new(_ => { });
    private readonly FakeTimeProvider _time = new();
    private readonly SortedRows _rows = new();
    private readonly StreamServer _server;
    private readonly StreamClient _client;
    private Func<ReplicaRefusal?> _check = () => null;
    private long _corruptAt = -1;
    private int _connections;

    public RowStreamTests()
    {
        _listener.Start();
        _sessions.Inbound[Hello.Replica] = Hello.Session;
        _sessions.Outbound[Source] = new LaneRoute("127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port, Hello);
        _server = new StreamServer(_rows, _purges, _sessions, _ => _check(), _ => { }) { Scheduler = new BackgroundScheduler(null, _time) };
        _client = new StreamClient(_sessions, ConnectAsync, TimeProvider.System);
        for (var key = 0; key < 100; key++) _rows.Add($"key-{key}", new byte[key == 50 ? 1 << 20 : 100]);
    }

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task Stream_should_deliver_every_row_and_resume_after_any_of_them()
    {
        var (all, floor) = (_rows.Keys, new RegisterFloor(4, 5, 6));
        _purges.RaiseFloor(TokenRange.All, floor);
        Assert.Equal(all, await KeysAsync(Everything));
        Assert.Equal(all[41..], await KeysAsync(Everything with { After = Convert.FromHexString(all[40]) }));
        Assert.Empty(await KeysAsync(Everything with { After = Convert.FromHexString(all[^1]) }));
        Assert.Equal(all[10..20], await KeysAsync(Everything with { From = Convert.FromHexString(all[10]), Until = Convert.FromHexString(all[20]) }));

        var only = Assert.Single(await _client.ReadAsync(Source, Everything with { Filter = RowFilter.None, PurgeNumber = 9 }, default).ToListAsync());
        Assert.Equal((0, true, 9UL, floor), (only.Rows.Length, only.IsEnd, only.PurgeNumber, only.Floor));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(2)]
    public async Task Stream_should_deliver_only_the_requested_tokens(int? newestRuns)
    {
        var all = _rows.Keys;
        var request = Everything with { Tokens = [Range(5, 9), Range(20, 20), Range(90, 99)], NewestRuns = newestRuns };

        Assert.Equal([.. all[5..10], all[20], .. all[90..]], await KeysAsync(request));
        Assert.Equal([all[9], all[20]], await KeysAsync(request with { After = Convert.FromHexString(all[8]), Until = Convert.FromHexString(all[90]) }));
        await Assert.ThrowsAsync<RefusalException>(() => KeysAsync(request with { Tokens = [Range(5, 9), Range(9, 10)] }));

        TokenRange Range(int first, int last) => new(RowKey.TokenOf(Convert.FromHexString(all[first])), RowKey.TokenOf(Convert.FromHexString(all[last])));
    }

    [Fact]
    public async Task Stream_of_last_changes_should_deliver_each_removal_once()
    {
        var tokens = _rows.Keys.ConvertAll(key => RowKey.TokenOf(Convert.FromHexString(key)));
        var request = Everything with
        {
            Tokens = [new(tokens[5], tokens[7]), new(tokens[20], tokens[21])],
            After = RowKey.First(tokens[5]),
            Until = RowKey.First(tokens[21]),
            WantsLastChanges = true,
        };

        var rows = await _client.ReadAsync(Source, request, default)
            .SelectMany(frame => frame.Rows.Select(row => (RowKey.TokenOf(row.RowKey.Span), row.Record.Length))).ToListAsync();

        Assert.Equal([(tokens[6], 0), (tokens[7], 0), (tokens[20], 0)], rows);
    }

    [Fact]
    public async Task Source_should_charge_its_reads_to_the_class_of_the_request()
    {
        _check = () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(1));
            return null;
        };
        await KeysAsync(Everything with { Work = WorkClass.Backup });
        Assert.Equal([WorkClass.Backup], Enum.GetValues<WorkClass>().Where(work => _server.Scheduler.TimeOf(work) > TimeSpan.Zero));
    }

    [Fact]
    public async Task Filter_should_select_registers_and_keep_sending_frames_without_them()
    {
        _rows.Add("strong", RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(3, 1), new Register())));
        var request = Everything with { Filter = RowFilter.Registers };
        Assert.Equal([Convert.ToHexString(RowKey.Of("strong"u8))], await KeysAsync(request));
        Assert.True(await _client.ReadAsync(Source, request, default).CountAsync() > 5);
    }

    [Fact]
    public async Task Listing_should_contain_the_ballots_but_no_values()
    {
        var record = new RegisterRecord(new Ballot(9, 2), new Ballot(3, 1), new Register { Value = new byte[5_000], IsDeleted = false });
        _rows.Add("strong", RegisterCodec.Encode(record));
        var request = Everything with { Filter = RowFilter.Registers, WantsOnlyBallots = true };
        var listed = new List<byte[]>();
        await foreach (var frame in _client.ReadAsync(Source, request, default))
            listed.AddRange(frame.Rows.Select(row => row.Record.ToArray()));

        Assert.InRange(Assert.Single(listed).Length, 1, 50);
        Assert.Equal((record.Promised, record.Accepted), RegisterCodec.BallotsOf(listed[0]));
    }

    /// <summary>The offsets cover the first frame, the header of the second one, and its rows.</summary>
    [Fact]
    public async Task Corrupt_byte_should_fail_the_stream_and_deliver_no_wrong_row()
    {
        foreach (var offset in Enumerable.Range(0, 80).Concat([500, 2000, 600_000]))
        {
            _corruptAt = offset;
            var received = new List<string>();
            var failure = await Assert.ThrowsAsync<RefusalException>(() => KeysAsync(Everything, received));
            Assert.Contains("corrupted in transit", failure.Message, StringComparison.Ordinal);
            Assert.Equal(_rows.Keys[..received.Count], received);
        }
    }

    [Fact]
    public async Task Connection_without_an_open_lane_session_should_get_no_rows()
    {
        _sessions.Inbound[Hello.Replica] = Hello.Session + 1;
        var failure = await Assert.ThrowsAsync<RefusalException>(() => KeysAsync(Everything));
        Assert.Equal((RefusalReason.Unreachable, 0), (failure.Refusal.Reason, _rows.Scans));
    }

    [Fact]
    public async Task Source_that_loses_the_partition_should_not_end_the_stream_normally()
    {
        var checks = 0;
        _check = () => ++checks > 3 ? new ReplicaRefusal(RefusalReason.Rebuilding, "lost") : null;
        var failure = await Assert.ThrowsAsync<RefusalException>(() => KeysAsync(Everything));
        Assert.Equal((RefusalReason.Rebuilding, "lost"), (failure.Refusal.Reason, failure.Refusal.Detail));
    }

    [Fact]
    public async Task Invalid_partition_should_be_rejected()
    {
        var failure = await Assert.ThrowsAsync<RefusalException>(() => KeysAsync(new RowStreamRequest(new RepairRange(3, 2, 40))));
        Assert.Contains("valid partition", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Consecutive_streams_should_share_a_connection()
    {
        var client = new StreamClient(_sessions, ConnectAsync, new FakeTimeProvider());
        for (var turn = 0; turn < 3; turn++) await client.ReadAsync(Source, Everything, default).CountAsync();
        Assert.Equal(1, _connections);
    }

    /// <summary>Rows from the old snapshot must keep the old purge number, or they could resurrect a purged key.</summary>
    [Fact]
    public void Frames_should_carry_the_purge_number_of_their_snapshot()
    {
        for (var key = 100; key < 600; key++) _rows.Add($"key-{key}", new byte[10]);
        var keys = new List<string>();
        foreach (var frame in FrameScan.Frames(_rows, _purges, Everything with { FrameBytes = 1 }))
        {
            Assert.Equal((ulong)_rows.Scans - 1, frame.PurgeNumber);
            keys.AddRange(frame.Rows.Select(row => Convert.ToHexString(row.RowKey.Span)));
            _purges.Adopt(TokenRange.All, (ulong)_rows.Scans);
        }

        Assert.Equal(3, _rows.Scans);
        Assert.Equal(_rows.Keys, keys);
    }

    private async Task<List<string>> KeysAsync(RowStreamRequest request, List<string>? keys = null)
    {
        keys ??= [];
        await foreach (var frame in _client.ReadAsync(Source, request, default))
        {
            Assert.All(frame.Rows, row => Assert.True(row.Record.Span.SequenceEqual(_rows.Get(row.RowKey)!.Value.Span)));
            keys.AddRange(frame.Rows.Select(row => Convert.ToHexString(row.RowKey.Span)));
        }

        return keys;
    }

    private async Task<Stream> ConnectAsync(LaneRoute route, CancellationToken cancellation)
    {
        _connections++;
        var opening = LaneConnection.OpenStreamAsync(route.Host, route.Port, tls: null, route.Hello, cancellation);
        using var loop = new EventLoop("test");
        var (connection, hello) = await LaneConnection.AcceptAsync(await _listener.AcceptSocketAsync(cancellation), null, loop, cancellation);
        Assert.True(hello.OpensStream);
        _ = _server.ServeAsync(connection.Detach(), hello, CancellationToken.None);
        return new CorruptingStream(((NetworkStream)await opening).Socket, _corruptAt);
    }

    /// <summary>Flips a bit in the received byte at an offset.</summary>
    private sealed class CorruptingStream(Socket socket, long offset) : NetworkStream(socket, ownsSocket: true)
    {
        private long _remaining = offset;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await base.ReadAsync(buffer, cancellationToken);
            if (_remaining >= 0 && _remaining < count) buffer.Span[(int)_remaining] ^= 0x10;
            _remaining -= count;
            return count;
        }
    }

    private sealed class SortedRows : IReplicaRows
    {
        private readonly SortedDictionary<string, StorageRow> _rows = new(StringComparer.Ordinal);

        public int Scans { get; private set; }

        public List<string> Keys => [.. _rows.Keys];

        public void Add(string key, byte[] record)
        {
            var rowKey = RowKey.Of(Encoding.UTF8.GetBytes(key));
            _rows[Convert.ToHexString(rowKey)] = new StorageRow(rowKey, record);
        }

        public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
        {
            Scans++;
            return [.. _rows.Values.Where(row => row.Key.Span.SequenceCompareTo(from.Span) >= 0 && row.Key.Span.SequenceCompareTo(until.Span) < 0)];
        }

        /// <summary>Reports every token as removed.</summary>
        public IEnumerable<StorageRow> ScanLastChanges(TokenRange range) =>
            Scan(RowKey.First(range.First), RowKey.EndOf(range.Last)).Select(row => new StorageRow(row.Key[..RowKey.TokenBytes], default));

        public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) => _rows[Convert.ToHexString(rowKey.Span)].Value;
    }
}
