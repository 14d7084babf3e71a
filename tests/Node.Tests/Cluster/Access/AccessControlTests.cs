using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class AccessControlTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly AccessControl _access;
    private readonly Caller _app = new(TestPolicy.Enforced.Require("app"));

    public AccessControlTests()
    {
        _access = new AccessControl(NodeMeters.Unobserved, _time);
        _access.Use(TestPolicy.Enforced);
    }

    [Fact]
    public void Every_client_request_should_have_a_rule_and_other_messages_should_be_denied()
    {
        var types = typeof(Get).Assembly.GetTypes().Where(type => type.IsAssignableTo(typeof(IProtocolMessage)) && !type.IsAbstract).ToList();
        Assert.Contains(typeof(ReplicaScan), types);
        Assert.All(types, type =>
        {
            var message = type == typeof(MultiGet) ? new MultiGet([])
                : type == typeof(MultiPut) ? new MultiPut([])
                : type == typeof(Transact) ? new Transact([], [])
                : (IProtocolMessage)RuntimeHelpers.GetUninitializedObject(type);
            var isForClients = message is (IClientRequest and not ReadKey and not StepVector) or ClientRingQuery or DataCenterQuery or WatchKeys;
            Assert.Equal((isForClients, isForClients), (AccessRules.Covers(type), _access.Check(Caller.AdminToken, message, null) is null));
            Assert.IsType<Unauthorized>(_access.Check(Caller.Anonymous, message, null));
        });
    }

    [Fact]
    public void Query_should_need_the_right_to_the_prefix_of_the_index_that_it_runs_on()
    {
        var log = new LogLines();
        _access.Audit.Logger = log;
        var allowed = new FieldIndex(1, "by-user", [.. "app/session/"u8], FieldPath.Parse("$.user"));
        var widened = allowed with { Id = 2, Prefix = [.. "a"u8] };
        var query = new QueryIndex("by-user") { EqualTo = "a secret" };
        Assert.Equal(query.UnknownIndex, _access.Check(_app, query, null));

        _access.UseIndexes([allowed]);
        Assert.Null(_access.Check(_app, query, null));
        var admitted = (QueryIndex)MessageGate.Within(query, TimeSpan.FromSeconds(1));
        Assert.Null(admitted.ValidateTarget(allowed));
        Assert.IsType<NotReady>(admitted.ValidateTarget(widened));

        _access.UseIndexes([widened]);
        Assert.IsType<Forbidden>(_access.Check(_app, query, null));
        Assert.EndsWith("QueryIndex \"by-user\"", Assert.Single(log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public void Deletes_should_be_audited_once_a_minute_for_each_client_with_their_number()
    {
        var log = new LogLines();
        _access.Audit.Logger = log;
        _access.Check(_app, new Put("app/0", "1"), null);
        for (var key = 0; key < 100; key++) _access.Check(_app, new Delete($"app/{key}"), null);
        _access.Check(Caller.AdminToken, new MultiPut([new Put("a", "1"), new Delete("b")]), null);
        _time.Advance(TimeSpan.FromSeconds(61));
        _access.Check(_app, new Delete("app/last"), null);

        Assert.Equal(
            [
                "delete caller=user:app source=unknown suppressed=0 key \"app/0\"",
                "delete caller=admin-token source=unknown suppressed=0 key \"b\"",
                "delete caller=user:app source=unknown suppressed=99 key \"app/last\"",
            ],
            log.Lines);
    }

    [Theory]
    [InlineData("app/", true, true)]
    [InlineData("app/1", true, true)]
    [InlineData("shared/1", true, false)]
    [InlineData("app", false, false)]
    [InlineData("App/1", false, false)]
    [InlineData("other/app/1", false, false)]
    public void Single_key_requests_should_need_the_right_to_their_key(string key, bool canRead, bool canWrite)
    {
        WriteRequest[] writes =
        [
            new Put(key, "v"), new Put(key, "v") { Condition = new(WriteConditionKind.Exists) }, new Delete(key), new Add(key, 0),
            new Acquire(key, Guid.Empty, TimeSpan.FromSeconds(1)), new Release(key, Guid.Empty),
        ];
        Assert.Equal(canRead, _access.Check(_app, new Get(key), null) is null);
        Assert.All(writes, write => Assert.Equal(canWrite, _access.Check(_app, write, null) is null));
    }

    [Theory]
    [InlineData("app/", "", "", true)]
    [InlineData("app/x", "a", "z", true)]
    [InlineData("", "app/", "app0", true)]
    [InlineData("app", "app/a", "app/b", true)]
    [InlineData("", "", "", false)]
    [InlineData("app", "", "", false)]
    [InlineData("", "app/", "", false)]
    [InlineData("", "app/", "app0\0", false)]
    [InlineData("", "app", "app0", false)]
    [InlineData("", "app/", "shared/z", false)]
    public void Listing_should_lie_within_one_readable_prefix(string prefix, string from, string until, bool isAllowed)
    {
        var list = new ListKeys(prefix) { From = Encoding.UTF8.GetBytes(from), Until = Encoding.UTF8.GetBytes(until) };
        Assert.Equal(isAllowed, _access.Check(_app, list, null) is null);
        Assert.Equal(prefix.StartsWith("app/", StringComparison.Ordinal), _access.Check(_app, new Scan { Prefix = list.Prefix }, null) is null);
    }

    [Fact]
    public async Task Multi_key_request_should_execute_only_its_allowed_entries()
    {
        var multi = new MultiGet([new Get("other/1"), new Get("app/1"), new Get("other/2"), new Get("shared/1")]);
        var reply = await _access.SendAsync(_app, multi, null, sent =>
            Task.FromResult<ClientReply>(new MultiReply([.. sent.Requests.Select(get => new NotFound(get.Key))])));

        Assert.Equal(
            ["Forbidden", "app/1", "Forbidden", "shared/1"],
            ((MultiReply)reply).Replies.Select(entry => entry is NotFound echo ? Encoding.UTF8.GetString(echo.Context.Span) : entry.GetType().Name));
        Assert.IsType<Forbidden>(_access.Check(_app, multi, null));
        Assert.IsType<Unauthorized>(_access.Check(Caller.Anonymous, new MultiGet([]), null));
    }

    [Fact]
    public void Anonymous_requests_should_depend_on_the_mode()
    {
        var get = new Get("other/1");
        Assert.IsType<NotReady>(new AccessControl(NodeMeters.Unobserved, _time).Check(Caller.AdminToken, get, null));
        Assert.IsType<Unauthorized>(_access.Check(Caller.Anonymous, get, null));

        _access.Use(TestPolicy.Enforced.WithMode(AccessMode.Permissive));
        Assert.Null(_access.Check(Caller.Anonymous, get, null));
        Assert.IsType<Forbidden>(_access.Check(_app, get, null));

        _access.Use(TestPolicy.Enforced.WithMode(AccessMode.Off));
        Assert.Null(_access.Check(Caller.Anonymous, get, null));
        Assert.Null(_access.Check(_app, get, null));
        Assert.Equal(1, _access.AnonymousRequests);
    }

    [Fact]
    public void Allowed_requests_should_not_allocate()
    {
        var (get, put) = (new Get("shared/1"), new Put("app/1", "v"));
        Assert.Null(_access.Check(_app, get, null) ?? _access.Check(_app, put, null));

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var request = 0; request < 100; request++) _ = _access.Check(_app, get, null) ?? _access.Check(_app, put, null);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public void Audit_log_should_escape_keys_and_limit_denials_without_losing_admin_actions()
    {
        var log = new LogLines();
        _access.Audit.Logger = log;
        for (var request = 0; request < 1_000; request++) _access.Check(_app, new Put("x\n\"\u001b\\", "a value"), null);
        Assert.Equal(50, log.Lines.Count);
        Assert.Equal("""denied caller=user:app source=unknown suppressed=0 Put "x\x0a\x22\x1b\x5c" """.TrimEnd(), log.Lines.First());

        for (var request = 0; request < 1_000; request++) _access.Audit.Transfer(Caller.AdminToken, null, "export");
        Assert.Equal(51, log.Lines.Count);
        _access.Audit.AdminAction(Caller.AdminToken, null, "commit");
        Assert.EndsWith("commit", log.Lines.Last(), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromSeconds(2));
        _access.Check(_app, new Get("x"), null);
        Assert.Contains("suppressed=950", log.Lines.Last(), StringComparison.Ordinal);
    }
}
