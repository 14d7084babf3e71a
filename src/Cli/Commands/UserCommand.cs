using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary><c>akkakv user</c>: manages users, their rights and the access mode. Changes apply immediately, without a commit.</summary>
internal static class UserCommand
{
    /// <summary>Longer than a node waits for the vote, so that the user sees the node's explanation.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);

    public static Command Create(Terminal terminal) => new("user", "Manage users and access control. Changes need no commit.")
    {
        Init(terminal),
        Add(terminal),
        ChangePassword(terminal),
        DropOldPassword(terminal),
        RevokeCertificates(terminal),
        ChangeGrant(terminal, "grant", "Set a user's right to the keys with a prefix. It replaces any right to the same prefix."),
        ChangeGrant(
            terminal, "revoke",
            "Remove a user's grant for a prefix. Fails unless that grant includes the right. Grants for other prefixes still apply."),
        AdminQuery.Of<UsersResponse>(
            new Command("list", "List the users and their rights."), terminal, _ => KvRequest.Admin("users"),
            (_, response, console) => Print(response, console)),
        UserLimitCommand.Create(terminal, NameArgument(), ChangeTimeout),
        Remove(terminal),
        Mode(terminal),
    };

    private static Argument<string> NameArgument() => new("NAME") { Description = "The user's name" };

    private static Command Init(Terminal terminal)
    {
        var name = NameArgument();
        var command = new Command(
            "init", "Add the first administrator. This also enforces access control, if the cluster does not yet.")
        {
            name,
        };
        var password = new NewPasswordOptions(command, isOptional: true);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(60), "How long to wait for the cluster to form");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await client.WaitForTokenFileAsync(parsed, terminal, cancellationToken);
            using var connection = client.Connect(parsed, terminal);
            var user = parsed.GetRequiredValue(name);
            var target = $"users:init?name={Encode(user)}{(password.IsOmitted(parsed) ? "&requireCertificate=true" : "")}";
            var request = Post(target, await password.ReadAsync(parsed, terminal, cancellationToken)) with { AttemptLimit = ChangeTimeout };
            var response = await connection.SendAsync(request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            var mode = AdminQuery.Read<UsersResponse>(response).Mode;
            client.Show(parsed, terminal, response, _ => terminal.WriteLine($"Added the administrator {user}. Access control is {mode}."));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static Command Add(Terminal terminal)
    {
        var name = NameArgument();
        var command = new Command("add", "Add a user. It has no rights until you grant them.") { name };
        var password = new NewPasswordOptions(command, isOptional: true);
        return Change(
            command, terminal,
            async (parsed, cancellationToken) => Post(
                $"users:add?name={Encode(parsed.GetRequiredValue(name))}", await password.ReadAsync(parsed, terminal, cancellationToken)),
            (parsed, _) => $"Added the user {parsed.GetRequiredValue(name)}.");
    }

    private static Command ChangePassword(Terminal terminal)
    {
        var name = NameArgument();
        var keepOld = new Option<bool>("--keep-old") { Description = "Accept the old password too, until `akkakv user drop-old-password`" };
        var command = new Command("password", "Change a user's password. Without --keep-old, the old one stops working immediately.")
        {
            name, keepOld,
        };
        var password = new NewPasswordOptions(command, isOptional: false);
        return Change(
            command, terminal,
            async (parsed, cancellationToken) => Post(
                $"users:password?name={Encode(parsed.GetRequiredValue(name))}{(parsed.GetValue(keepOld) ? "&keepOld=true" : "")}",
                await password.ReadAsync(parsed, terminal, cancellationToken)),
            (parsed, response) =>
            {
                var user = parsed.GetRequiredValue(name);
                return response.Users.Any(each => each.Name == user && each.HasOldPassword)
                    ? $"Changed the password of {user}. The old one works until you run `akkakv user drop-old-password {user}`."
                    : parsed.GetValue(keepOld) ? $"{user} already has this password, and no other."
                    : $"Changed the password of {user}.";
            });
    }

    private static Command DropOldPassword(Terminal terminal)
    {
        var name = NameArgument();
        return Change(
            new Command("drop-old-password", "Finish a password rotation. Connections that use the old password lose access.") { name },
            terminal,
            (parsed, _) => Task.FromResult(Post($"users:drop-old-password?name={Encode(parsed.GetRequiredValue(name))}")),
            (parsed, _) => $"{parsed.GetRequiredValue(name)} now has only its current password.");
    }

    private static Command RevokeCertificates(Terminal terminal)
    {
        var name = NameArgument();
        var keep = new Option<string?>("--keep")
        {
            Description = "Revoke only the certificates that were issued before the one in this file",
            HelpName = "FILE",
        };
        return Change(
            new Command("revoke-certificates", "Revoke a user's client certificates. Their open connections lose access too.")
            {
                name, keep,
            },
            terminal,
            (parsed, _) =>
            {
                var user = parsed.GetRequiredValue(name);
                var limit = parsed.GetValue(keep) is { } file ? $"&issuedBefore={IssueTimeOf(file, user).ToUnixTimeMilliseconds()}" : "";
                return Task.FromResult(Post($"users:revoke-certificates?name={Encode(user)}{limit}"));
            },
            (parsed, response) => RevokedCertificates(response.Users.Single(user => user.Name == parsed.GetRequiredValue(name))));
    }

    private static DateTimeOffset IssueTimeOf(string file, string user)
    {
        try
        {
            var certificate = Protocol.PeerTls.ReadAuthorities(file)
                .FirstOrDefault(each => CertificateSubject.Of(CertificateRole.Client, each).Name == user);
            return certificate is null
                ? throw CliException.Usage($"{file} contains no certificate for '{user}'.", "Pass the certificate that should stay valid.")
                : CertificateIssuance.Of(certificate).IssuedAt;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw CliException.Usage($"Cannot read '{file}': {error.Message}", "Pass a certificate in PEM or DER format to --keep.");
        }
    }

    private static string RevokedCertificates(UserInfo user) => string.Create(
        CultureInfo.InvariantCulture, $"The certificates of {user.Name} issued before {user.CertificatesRevokedBefore:u} are revoked.");

    private static Command ChangeGrant(Terminal terminal, string verb, string description)
    {
        var name = NameArgument();
        var right = new Argument<string>("RIGHT") { Description = "read, write or admin; each includes the ones before it" };
        right.AcceptOnlyFromAmong("read", "write", "admin");
        var prefix = new Argument<string?>("PREFIX")
        {
            Description = "The key prefix, matched literally",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var isBase64 = new Option<bool>("--prefix64") { Description = "PREFIX is base64, for keys that are not text" };
        var all = new Option<bool>("--all") { Description = "Select all keys instead of a prefix" };
        return Change(
            new Command(verb, description) { name, right, prefix, isBase64, all }, terminal,
            (parsed, _) =>
            {
                var target = $"users:{verb}?name={Encode(parsed.GetRequiredValue(name))}&right={parsed.GetRequiredValue(right)}";
                if (parsed.GetValue(all))
                {
                    return parsed.GetValue(prefix) is null
                        ? Task.FromResult(Post($"{target}&all=true"))
                        : throw CliException.Usage("PREFIX and --all cannot be combined.", "Omit one of them.");
                }

                var bytes = PrefixOf(parsed.GetValue(prefix) ?? "", parsed.GetValue(isBase64));
                if (verb == "grant" && !parsed.GetValue(isBase64))
                {
                    Wildcards.Warn(
                        bytes, terminal,
                        "A grant covers every key that begins with PREFIX, or all keys with --all. `akkakv user revoke` removes a grant.");
                }

                return Task.FromResult(Post($"{target}&prefix={KvRequest.PercentEncode(bytes)}"));
            },
            (parsed, response) =>
            {
                var user = parsed.GetRequiredValue(name);
                return $"{user} now has {GrantText.Of(response.Users.Where(each => each.Name == user).SelectMany(each => each.Grants))}.";
            });
    }

    private static byte[] PrefixOf(string text, bool isBase64)
    {
        try
        {
            // A missing or empty argument often comes from an unset variable, and would select all keys.
            return (isBase64 ? Convert.FromBase64String(text) : Encoding.UTF8.GetBytes(text)) is { Length: > 0 } prefix
                ? prefix
                : throw CliException.Usage("PREFIX is missing or empty.", "Pass a prefix, or --all to select all keys.");
        }
        catch (FormatException)
        {
            throw CliException.Usage($"'{text}' is not base64.", "Omit --prefix64 if the prefix is text.");
        }
    }

    private static Command Remove(Terminal terminal)
    {
        var name = NameArgument();
        return Change(
            new Command("remove", "Remove a user. Its open connections lose access too.") { name }, terminal,
            (parsed, _) => Task.FromResult(Post($"users:remove?name={Encode(parsed.GetRequiredValue(name))}")),
            (parsed, _) => $"Removed the user {parsed.GetRequiredValue(name)}.");
    }

    private static Command Mode(Terminal terminal)
    {
        var mode = new Argument<string?>("MODE")
        {
            Description = "off, permissive (anonymous requests are allowed and counted) or enforced; omit it to show the mode",
            Arity = ArgumentArity.ZeroOrOne,
        };
        mode.AcceptOnlyFromAmong("off", "permissive", "enforced");
        return AdminQuery.Of<AccessResponse>(
            new Command("mode", "Show or set the access mode.") { mode }, terminal, ChangeTimeout,
            (parsed, _) =>
                Task.FromResult(parsed.GetValue(mode) is { } next ? Post($"access:mode?mode={next}") : KvRequest.Admin("access")),
            (parsed, access, _) =>
            {
                terminal.WriteLine($"Access control is {access.Mode}.");
                if (parsed.GetValue(mode) is null && access.Mode == "permissive") terminal.WriteLine(AnonymousRequests(access));
            });
    }

    private static string AnonymousRequests(AccessResponse access) => access.LastAnonymousAt is not { } at
        ? $"{access.Node} has received no anonymous requests since it started."
        : string.Create(
            CultureInfo.InvariantCulture,
            $"Anonymous requests on {access.Node}: {access.AnonymousRequests:N0}, the latest from {access.LastAnonymousFrom} at {at:u}.");

    private static Command Change(
        Command command,
        Terminal terminal,
        Func<ParseResult, CancellationToken, Task<KvRequest>> request,
        Func<ParseResult, UsersResponse, string> report) => AdminQuery.Of<UsersResponse>(
            command, terminal, ChangeTimeout, request, (parsed, response, _) => terminal.WriteLine(report(parsed, response)));

    private static KvRequest Post(string target) => new() { Method = HttpMethod.Post, Target = "/cluster/" + target };

    private static KvRequest Post(string target, string password) =>
        Post(target) with { Body = ApiJson.Serialize(new PasswordBody { Password = password }), ContentType = "application/json" };

    private static string Encode(string text) => KvRequest.PercentEncode(Encoding.UTF8.GetBytes(text));

    private static void Print(UsersResponse response, IAnsiConsole console)
    {
        console.MarkupLineInterpolated($"Access control is {response.Mode}.");
        if (response.Users.Count == 0)
        {
            console.WriteLine("There are no users. Add one with `akkakv user add NAME`.");
            return;
        }

        var table = new Table().Border(TableBorder.Rounded).AddColumns("User", "Rights");
        foreach (var user in response.Users) table.AddRow(Markup.Escape(user.Name), Markup.Escape(GrantText.Of(user.Grants, "\n")));
        console.Write(table);
        foreach (var limit in response.Users.Select(UserLimitCommand.Describe).OfType<string>()) console.WriteLine(limit);
        if (response.Users.Where(user => user.HasOldPassword).Select(user => user.Name).ToList() is [_, ..] rotating)
            console.WriteLine($"These users still have an old password: {string.Join(", ", rotating)}.");
        foreach (var user in response.Users.Where(user => user.CertificatesRevokedBefore is not null))
            console.WriteLine(RevokedCertificates(user));
    }
}
