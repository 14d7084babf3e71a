using System.Net;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class AuthenticatorTests
{
    private static readonly IPAddress Client = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress Stranger = IPAddress.Parse("192.0.2.2");
    private static readonly string Password = TestPolicy.PasswordOf("app");

    private readonly FakeTimeProvider _time = new();
    private readonly LogLines _log = new();
    private readonly Authenticator _logins;

    public AuthenticatorTests()
    {
        _logins = new Authenticator(new AuditLog(NodeMeters.Unobserved, _time) { Logger = _log }, _time);
        _logins.Use(TestPolicy.Enforced);
    }

    [Fact]
    public async Task Only_a_verified_password_should_skip_the_hash()
    {
        var first = await _logins.LogInAsync("app", Password, Client);
        var second = _logins.LogInAsync("app", Password, Stranger).AsTask();

        Assert.True(second.IsCompleted);
        Assert.Equal((first.Caller, "app"), ((await second).Caller, first.Caller.Name));
        Assert.Equal(Authenticator.Rejected, (await _logins.LogInAsync("app", Password + "\0", Client)).Failure);
        Assert.Equal(Authenticator.Rejected, (await _logins.LogInAsync("root", Password, Client)).Failure);
    }

    [Fact]
    public async Task Unknown_user_should_get_the_response_to_a_wrong_password_and_stay_out_of_the_log()
    {
        Assert.Equal(await _logins.LogInAsync("app", "wrong guess", Client), await _logins.LogInAsync("hunter2", "wrong guess", Client));
        Assert.Equal(Passwords.Iterations, Passwords.Decoy.Iterations);
        Assert.Equal(
            [
                "login-failed caller=user:app source=192.0.2.1 suppressed=0 wrong-password",
                "login-failed caller=anonymous source=192.0.2.1 suppressed=0 unknown-user",
            ],
            _log.Lines);
    }

    [Fact]
    public async Task Guessing_should_be_limited_for_the_guessing_address_only()
    {
        var connected = (await _logins.LogInAsync("app", Password, Stranger)).Caller;
        for (var guess = 0; guess < LoginThrottle.PerName.Burst; guess++)
            Assert.IsType<Unauthorized>((await _logins.LogInAsync("app", $"guess {guess}", Stranger)).Failure);

        // The cache must not confirm a correct guess either.
        Assert.IsType<TooManyLogins>((await _logins.LogInAsync("app", Password, Stranger)).Failure);
        Assert.Same(connected, (await _logins.LogInAsync("app", Password, Client)).Caller);
        Assert.True(connected.Has(AccessRight.Write, "app/1"u8));

        _time.Advance(TimeSpan.FromMilliseconds(LoginThrottle.PerName.IntervalMilliseconds + 1));
        Assert.Null((await _logins.LogInAsync("app", Password, Stranger)).Failure);
    }

    [Fact]
    public async Task Repeating_one_wrong_password_should_not_lock_out_the_address_or_outlive_a_password_change()
    {
        for (var attempt = 0; attempt < 100; attempt++)
            Assert.IsType<Unauthorized>((await _logins.LogInAsync("app", "next password", Client)).Failure);
        Assert.Null((await _logins.LogInAsync("app", Password, Client)).Failure);

        _logins.Use(TestPolicy.Enforced.WithPassword("app", Passwords.Hash("next password", iterations: 1)));
        Assert.Null((await _logins.LogInAsync("app", "next password", Client)).Failure);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(9)]
    [InlineData(40)]
    public async Task Clients_with_different_outdated_passwords_should_not_lock_out_the_right_one(int outdated)
    {
        // Beyond the burst, the node learns one wrong password in each interval.
        for (var learned = LoginThrottle.PerName.Burst - 1; learned < outdated; learned++)
        {
            await SendOutdatedAsync();
            _time.Advance(TimeSpan.FromMilliseconds(LoginThrottle.PerName.IntervalMilliseconds));
        }

        for (var round = 0; round < 20; round++)
        {
            Assert.All(await SendOutdatedAsync(), failure => Assert.IsType<Unauthorized>(failure));
            Assert.Null((await _logins.LogInAsync("app", Password, Client)).Failure);
        }

        async Task<List<RequestFailure?>> SendOutdatedAsync()
        {
            var failures = new List<RequestFailure?>();
            for (var each = 0; each < outdated; each++) failures.Add((await _logins.LogInAsync("app", $"outdated {each}", Client)).Failure);
            return failures;
        }
    }

    [Theory]
    [InlineData("Gr\u00FC\u00DFe aus K\u00F6ln")]
    [InlineData("Gru\u0308\u00DFe aus Ko\u0308ln")]
    public async Task Password_should_match_in_either_unicode_form(string stored)
    {
        _logins.Use(TestPolicy.Enforced.WithPassword("app", Passwords.Hash(stored, iterations: 1)));
        string[] forms = ["Gr\u00FC\u00DFe aus K\u00F6ln", "Gru\u0308\u00DFe aus Ko\u0308ln", "Gr\u00FC\u00DFe aus Ko\u0308ln"];

        foreach (var form in forms) Assert.Null((await _logins.LogInAsync("app", form, Client)).Failure);
        Assert.All(forms, form => Assert.True(_logins.LogInAsync("app", form, Client).AsTask().IsCompleted));
        Assert.Equal(Authenticator.Rejected, (await _logins.LogInAsync("app", "Gru\u00DFe aus Koln", Client)).Failure);
    }

    [Fact]
    public async Task Successful_logins_should_be_audited_once_an_hour_for_each_address()
    {
        foreach (var address in new[] { Client, Client, Stranger, Client }) await _logins.LogInAsync("app", Password, address);
        _time.Advance(TimeSpan.FromMinutes(61));
        await _logins.LogInAsync("app", Password, Client);

        Assert.Equal(
            [
                "login caller=user:app source=192.0.2.1 suppressed=0 ok",
                "login caller=user:app source=192.0.2.2 suppressed=0 ok",
                "login caller=user:app source=192.0.2.1 suppressed=2 ok",
            ],
            _log.Lines);
    }

    [Fact]
    public async Task Many_simultaneous_connections_of_one_user_should_all_log_in()
    {
        _logins.Use(TestPolicy.Enforced.WithPassword("app", Passwords.Hash(Password, iterations: 50_000)));
        var logins = await Task.WhenAll(Enumerable.Range(0, 500).Select(_ => _logins.LogInAsync("app", Password, Client).AsTask()));
        Assert.Equal("app", Assert.Single(logins.Distinct()).Caller.Name);
    }

    [Fact]
    public async Task Trying_many_names_should_exhaust_the_address_but_not_block_verified_users()
    {
        var names = Enumerable.Range(0, LoginThrottle.PerAddress.Burst + 5).Select(number => $"user{number}").ToList();
        _logins.Use(names.Aggregate(TestPolicy.Enforced, TestPolicy.User));
        await _logins.LogInAsync("app", Password, Client);

        var failures = new List<RequestFailure?>();
        foreach (var name in names) failures.Add((await _logins.LogInAsync(name, "wrong guess", Client)).Failure);
        Assert.Equal(5, failures.Count(failure => failure is TooManyLogins));
        Assert.Null((await _logins.LogInAsync("app", Password, Client)).Failure);
    }

    [Fact]
    public async Task New_policy_should_update_or_revoke_existing_callers()
    {
        var app = (await _logins.LogInAsync("app", Password, Client)).Caller;
        var root = (await _logins.LogInAsync("root", TestPolicy.PasswordOf("root"), Client)).Caller;

        _logins.Use(TestPolicy.Enforced.Grant("app", AccessRight.Read, "app/"));
        Assert.Equal((true, false), (app.Has(AccessRight.Read, "app/1"u8), app.Has(AccessRight.Write, "app/1"u8)));

        _logins.Use(TestPolicy.Enforced.WithPassword("app", Passwords.Hash("next password", iterations: 1)).WithoutUser("root"));
        Assert.Equal((true, true, false), (app.IsRevoked, root.IsRevoked, root.Has(AccessRight.Read, "a"u8)));
        Assert.IsType<Unauthorized>((await _logins.LogInAsync("app", Password, Client)).Failure);
    }

    [Fact]
    public void Throttle_should_be_bounded_and_treat_an_ipv6_network_as_one_client()
    {
        var throttle = new LoginThrottle();
        Assert.Same(throttle.For(IPAddress.Parse("2001:db8::1"), "app"), throttle.For(IPAddress.Parse("2001:db8::2"), "app"));
        Assert.NotSame(throttle.For(Client.MapToIPv6(), "app"), throttle.For(Stranger.MapToIPv6(), "app"));
        for (var address = 0; address < 2 * LoginThrottle.AddressLimit; address++) throttle.For(new IPAddress(address), "app");
        Assert.Equal(LoginThrottle.AddressLimit, throttle.Count);
    }
}
