using System.Collections.Concurrent;
using AkkaKv.Protocol;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

/// <summary>Logins over RESP. The databases are under <c>app/</c>, which the user <c>ann</c> may write.</summary>
public sealed class RedisLoginTests
{
    private const string NoAuth = "Error NOAUTH Authentication required.";
    private const string WrongPass = "Error WRONGPASS invalid username-password pair or user is disabled.";

    [Fact]
    [Soak("redis")]
    public async Task Enforced_mode_should_allow_nothing_before_the_login_and_audit_no_password()
    {
        await using var node = await StartAsync(AccessMode.Enforced);
        var audit = new AuditLines();
        node.Parts.Context.Access.Audit.Logger = audit;
        using var client = await node.ConnectAsync();

        Assert.Equal(NoAuth, await client.TextAsync("GET", "k"));
        Assert.Equal(NoAuth, await client.TextAsync("INFO"));
        Assert.Equal("Error EXECABORT Transaction discarded because of: NOAUTH Authentication required.", await client.TextAsync("EXEC"));
        Assert.StartsWith("Error NOAUTH HELLO must be called", await client.TextAsync("HELLO", 3), StringComparison.Ordinal);
        Assert.Equal(WrongPass, await client.TextAsync("AUTH", "ann", "guess"));
        Assert.Equal(WrongPass, await client.TextAsync("HELLO", 3, "AUTH", "guess", "ann"));
        Assert.Equal(RespKind.Map, (await client.CallAsync("HELLO", 3, "AUTH", "ann", TestUsers.Password)).Kind);
        Assert.Equal(WrongPass, await client.TextAsync("AUTH", TestUsers.Password));
        Assert.Equal("Bulk ann", await client.TextAsync("ACL", "WHOAMI"));
        await client.CallAsync("RESET");
        Assert.Equal(NoAuth, await client.TextAsync("PING"));

        Assert.Contains(audit.Lines, line => line.StartsWith("login-failed caller=user:ann source=127.0.0.1", StringComparison.Ordinal));
        Assert.Contains(audit.Lines, line => line.EndsWith("redis get", StringComparison.Ordinal));
        Assert.DoesNotMatch("guess|sésame", string.Join('\n', audit.Lines));
    }

    [Fact]
    public async Task Password_alone_should_log_in_the_default_user()
    {
        await using var node = await StartAsync(AccessMode.Enforced);
        var policy = TestUsers.Policy(AccessMode.Enforced);
        node.Parts.Context.Access.Use(policy with { Users = [policy.Users[0] with { Name = "default" }, policy.Users[1]] });
        using var client = await node.ConnectAsync();

        Assert.Equal("Status OK", await client.TextAsync("AUTH", TestUsers.Password));
        Assert.Equal("Status PONG", await client.TextAsync("PING"));
    }

    [Fact]
    public async Task Large_command_should_be_accepted_only_after_the_login()
    {
        await using var node = await StartAsync(AccessMode.Enforced);
        using var anonymous = await node.ConnectAsync();
        using var client = await node.ConnectAsync();
        var large = RespClient.Encode("ECHO", new byte[5_000]);

        await anonymous.SendRawAsync(large);
        await client.SendRawAsync([.. RespClient.Encode("AUTH", "ann", TestUsers.Password), .. large]);

        Assert.Equal("-ERR Protocol error: unauthenticated bulk length\r\n", await anonymous.ReadToEndAsync());
        Assert.Equal([2, 5_000], (await client.ReadAsync(2)).Select(reply => reply.Bytes.Length));
    }

    [Fact]
    public async Task Policy_changes_should_apply_to_open_connections()
    {
        await using var node = await StartAsync(AccessMode.Permissive);
        var policy = node.Parts.Context.Access.Policy!;
        using var client = await LogInAsync(node, "ann");
        await client.SendAsync("SET", "k", 1);
        (await node.Router.NextAsync()).Complete();
        Assert.Equal("Status OK", (await client.ReadAsync()).ToString());

        var readOnly = policy.Users[0] with { Grants = [policy.Users[0].Grants[0] with { Right = AccessRight.Read }] };
        node.Parts.Context.Access.Use(policy with { Users = [readOnly, policy.Users[1]] });
        Assert.StartsWith("Error NOPERM ", await client.TextAsync("SET", "k", 2), StringComparison.Ordinal);

        node.Parts.Context.Access.Use(TestUsers.Policy(AccessMode.Permissive, annsPassword: "a new password"));
        Assert.Equal(NoAuth, await client.TextAsync("GET", "k"));
        Assert.Equal("Status OK", await client.TextAsync("AUTH", "ann", "a new password"));
    }

    [Fact]
    public async Task Subscriber_should_be_disconnected_when_its_login_is_revoked()
    {
        await using var node = await StartAsync(AccessMode.Enforced, "client-timeout = 1h");
        using var client = await LogInAsync(node, "ann");
        Assert.Equal(RespKind.Array, (await client.CallAsync("SUBSCRIBE", "news")).Kind);

        node.Parts.Context.Access.Use(TestUsers.Policy(AccessMode.Enforced, annsPassword: "a new password"));

        Assert.Equal("-NOAUTH Authentication required.\r\n", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Every_login_should_fail_while_access_control_is_off()
    {
        await using var node = await StartAsync(AccessMode.Off);
        using var client = await node.ConnectAsync();
        object[][] logins =
        [
            ["AUTH", "anything"], ["AUTH", "default", "anything"], ["AUTH", "ann", TestUsers.Password],
            ["HELLO", 2, "AUTH", "default", "anything"], ["HELLO", 3, "AUTH", "ann", TestUsers.Password],
        ];
        foreach (var login in logins) Assert.Matches("^Error ERR .* access control is off", await client.TextAsync(login));

        node.Parts.Context.Access.Use(TestUsers.Policy(AccessMode.Permissive));

        Assert.Equal("Status PONG", await client.TextAsync("PING"));
        Assert.Equal(WrongPass, await client.TextAsync("AUTH", "ann", "anything"));
        Assert.Equal("Status OK", await client.TextAsync("AUTH", "ann", TestUsers.Password));
    }

    [Fact]
    public async Task Repeated_guesses_should_be_throttled()
    {
        await using var node = await StartAsync(AccessMode.Enforced);
        using var client = await node.ConnectAsync();

        await client.SendRawAsync(string.Concat(Enumerable.Range(0, 100).Select(guess => $"AUTH ann guess{guess}\r\n")));

        var replies = await client.ReadAsync(100);
        Assert.Equal(WrongPass, replies[0].ToString());
        Assert.StartsWith("Error TRYAGAIN Too many login attempts", replies[^1].ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_that_does_not_log_in_should_be_disconnected()
    {
        await using var node = await StartAsync(AccessMode.Enforced, "client-timeout = 100ms");
        using var client = await node.ConnectAsync();

        Assert.Equal("-NOAUTH Authentication required.\r\n", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Client_list_should_show_other_users_only_to_an_admin()
    {
        await using var node = await StartAsync(AccessMode.Enforced);
        using var ann = await LogInAsync(node, "ann");
        using var root = await LogInAsync(node, "root");

        Assert.Matches("^[^\n]* user=ann [^\n]*\n$", await ann.TextAsync("CLIENT", "LIST"));
        Assert.Matches("^[^\n]* user=ann [^\n]*\n[^\n]* user=root [^\n]*\n$", await root.TextAsync("CLIENT", "LIST"));
    }

    private static async Task<LoneListener> StartAsync(AccessMode mode, string settings = "")
    {
        var node = await LoneListener.StartAsync($"prefix = \"app/{{db}}/\"\n{settings}");
        node.Parts.Context.Access.Use(TestUsers.Policy(mode));
        return node;
    }

    private static async Task<RespClient> LogInAsync(LoneListener node, string user)
    {
        var client = await node.ConnectAsync();
        Assert.Equal("Status OK", await client.TextAsync("AUTH", user, TestUsers.Password));
        return client;
    }

    private sealed class AuditLines : ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue(formatter(state, exception));
    }
}
