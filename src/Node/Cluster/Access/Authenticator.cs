using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Verifies passwords and client certificates against the current policy. Thread-safe, and never blocks its caller.</summary>
/// <remarks>
/// <para>The slow hash runs on the thread pool, with bounded concurrency and a bounded queue. Concurrent logins with the same credentials
/// share one computation. Each account then caches a keyed digest of each verified password, so the cache is bounded by the number of
/// users, and failed logins cannot evict anything.</para>
/// <para>Only a correct password takes the fast path. A wrong password and an unknown user cost the same hash and get the same response.
/// Listeners keep the resulting <see cref="Caller"/> with the connection, so the <see cref="LoginThrottle"/> never affects a client that is
/// already connected.</para>
/// </remarks>
internal sealed class Authenticator(AuditLog audit, TimeProvider time)
{
    /// <summary>The limit on distinct credentials that are being hashed or are waiting for it.</summary>
    public const int QueueLimit = 64;

    public static readonly Unauthorized Rejected = new("The user name or password is incorrect.");

    private static readonly TooManyLogins Throttled = new(TimeSpan.FromMilliseconds(LoginThrottle.PerName.IntervalMilliseconds));

    private readonly byte[] _digestKey = RandomNumberGenerator.GetBytes(32);
    private readonly TaskScheduler _hashers =
        new ConcurrentExclusiveSchedulerPair(TaskScheduler.Default, Math.Max(1, Environment.ProcessorCount / 4)).ConcurrentScheduler;

    /// <summary>Guards the fields below, and the state of the accounts and attempts. Never held while hashing.</summary>
    private readonly Lock _gate = new();
    private readonly LoginThrottle _throttle = new();
    private readonly Dictionary<UInt128, Task<Login>> _inFlight = [];
    private Dictionary<string, Account> _accounts = [];

    /// <summary>Counts password changes. It is part of a rejected digest, so that a rejection does not outlive the password.</summary>
    private uint _generation;

    /// <summary>Applies a policy to future logins and to every existing <see cref="Caller"/>.</summary>
    public void Use(AccessPolicy policy)
    {
        lock (_gate)
        {
            var accounts = new Dictionary<string, Account>(policy.Users.Length);
            foreach (var user in policy.Users)
            {
                if (!_accounts.Remove(user.Name, out var account)) account = new Account(user);
                account.CertificateCaller.RevokeCertificates(policy.Revocations.Of(user.Name));
                if (account.Update(user)) _generation++;
                accounts.Add(user.Name, account);
            }

            foreach (var outdated in _accounts.Values) outdated.Revoke();
            _accounts = accounts;
        }
    }

    /// <summary>Completes synchronously unless the password must be hashed.</summary>
    public ValueTask<Login> LogInAsync(string name, string password, IPAddress? source)
    {
        // HMAC pads its key with zeros, so without this check a password with a trailing NUL character would match too.
        var isPossible = password.Length <= Passwords.MaximumLoginBytes && !password.Contains('\0', StringComparison.Ordinal);
        if (!isPossible || !AccessUser.IsValidName(name)) return new(Fail(null, source, Rejected));
        var digest = DigestOf(name, password);
        Account? account;
        RequestFailure failure = Throttled;
        (Caller Caller, LoginMethod Method)? success = null;
        lock (_gate)
        {
            account = _accounts.GetValueOrDefault(name);
            var (attempts, attempt, now) = (_throttle.For(source, name), digest ^ _generation, Monotonic.Milliseconds(time));
            if (_inFlight.TryGetValue(attempt, out var shared)) return new(shared);
            if (attempts.Rejected.Touch(attempt))
            {
                failure = Rejected;
            }
            else if (attempts.TryGuess(now))
            {
                if (account?.Passwords.FirstOrDefault(each => each.Verified.Touch(digest)) is { } match)
                {
                    attempts.RefundGuess();
                    success = (match.Caller, account.MethodOf(match));
                }
                else if (_inFlight.Count < QueueLimit && attempts.TryHash(now))
                {
                    return new(_inFlight[attempt] = VerifyAsync(account, password, digest, attempt, attempts, source));
                }
            }
        }

        return new(success is var (caller, method) ? Succeed(caller, method, source) : Fail(account, source, failure));
    }

    /// <summary>Logs in as the user that a certificate names. Nothing can be guessed, so these logins are not throttled.</summary>
    public Login LogIn(ClientCertificate certificate, IPAddress? source)
    {
        if (!certificate.IsCurrent)
            return Reject("expired", "The client certificate has expired or is not valid yet. Renew it with 'akkakv cert renew'.");
        Caller? caller;
        lock (_gate) caller = _accounts.GetValueOrDefault(certificate.User)?.CertificateCaller.ForCertificate(certificate.IssuedAt);
        if (caller is null)
        {
            return Reject(
                "unknown-user",
                $"The client certificate is for the user {AuditText.Quote(certificate.User)}, which does not exist. "
                + "An administrator can add it with 'akkakv user add'.");
        }

        if (caller.IsRevoked)
        {
            return Reject(
                "revoked",
                "The client certificate has been revoked, or belongs to an earlier user of the same name. "
                + $"Issue a new one with 'akkakv cert create-client {certificate.User} --overwrite'.");
        }

        return Succeed(caller, LoginMethod.Certificate, source);

        Login Reject(string reason, string message)
        {
            audit.CertificateRejected(certificate, reason, source);
            return Login.Failed(new Unauthorized(message));
        }
    }

    /// <summary>Hashes a new password within the same concurrency limit as logins.</summary>
    /// <param name="password">The password.</param>
    /// <param name="like">The hash whose salt and iteration count to use; null for a new salt.</param>
    public Task<PasswordHash> HashAsync(string password, PasswordHash? like = null) =>
        RunAsync(() => like is null ? Passwords.Hash(password) : Passwords.HashLike(password, like));

    private async Task<Login> VerifyAsync(
        Account? account, string password, UInt128 digest, UInt128 attempt, LoginThrottle.Attempts attempts, IPAddress? source)
    {
        PasswordHash[] hashes = account is null ? [Passwords.Decoy] : [.. account.Passwords.Select(each => each.Hash)];
        // Always yield, because the caller holds the lock and has not yet recorded this task as in flight.
        var hash = await RunAsync(() => Passwords.Match(password, hashes)).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        (Caller Caller, LoginMethod Method)? success = null;
        lock (_gate)
        {
            _inFlight.Remove(attempt);
            if (account?.Passwords.FirstOrDefault(each => each.Hash == hash) is { Caller.IsRevoked: false } match)
            {
                match.Verified.Add(digest);
                attempts.RefundGuess();
                attempts.RefundHash();
                success = (match.Caller, account.MethodOf(match));
            }
            else
            {
                attempts.Rejected.Add(attempt);
            }
        }

        return success is var (caller, method) ? Succeed(caller, method, source) : Fail(account, source, Rejected);
    }

    private Task<T> RunAsync<T>(Func<T> hash) =>
        Task.Factory.StartNew(hash, CancellationToken.None, TaskCreationOptions.RunContinuationsAsynchronously, _hashers);

    private Login Succeed(Caller caller, LoginMethod method, IPAddress? source)
    {
        audit.LoggedIn(caller, source, method);
        return Login.Of(caller);
    }

    private Login Fail(Account? account, IPAddress? source, RequestFailure failure)
    {
        audit.LoginFailed(account?.CertificateCaller, source, failure);
        return Login.Failed(failure);
    }

    /// <summary>The key is random and never leaves the process, so comparing digests reveals nothing through timing.</summary>
    private UInt128 DigestOf(string name, string password) =>
        BinaryPrimitives.ReadUInt128LittleEndian(HMACSHA256.HashData(_digestKey, Encoding.UTF8.GetBytes($"{name}:{password}")));
}
