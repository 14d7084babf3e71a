using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>AUTH</c>, <c>HELLO</c> and <c>ACL</c>, for the users of the cluster's access policy. No error repeats a password.</summary>
internal static class LoginCommands
{
    /// <summary>The user of <c>AUTH password</c>, and the name of a connection that has not logged in.</summary>
    private const string DefaultUser = "default";

    private static readonly RespValue WrongPassword = RespValue.Error("WRONGPASS invalid username-password pair or user is disabled.");

    /// <summary>Begins like the error of Redis, which client libraries recognize.</summary>
    private static readonly RespValue AccessControlOff = RespValue.Error(
        "ERR AUTH <password> called without any password configured, because access control is off. "
        + "Connect without credentials, or turn access control on with 'akkakv user mode'.");

    private static readonly RespValue HelloNeedsLogin = RespValue.Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be "
        + "used to authenticate the client and select the RESP protocol version at the same time");

    public static RespValue LoginRequired { get; } = RespValue.Error("NOAUTH Authentication required.");

    /// <summary>A node without a ring does not know the access policy. Clients retry after this error.</summary>
    public static RespValue Loading { get; } = RespValue.Error("LOADING The node has not joined its cluster yet.");

    public static string UserOf(RedisSession session) => session.Caller.Kind == CallerKind.User ? session.Caller.Name : DefaultUser;

    /// <summary>Audits a command that needs a login, and returns its error.</summary>
    public static RespValue RejectAnonymous(RedisSession session, RedisCommand command)
    {
        session.Services.Node.Context.Access.Audit.Denied(session.Caller, session.Client.Remote.Address, $"redis {command.Name}");
        return LoginRequired;
    }

    public static ValueTask<RespValue> AuthAsync(RedisSession session, CommandArguments arguments) => arguments.Count switch
    {
        2 => LogInAsync(session, DefaultUser, arguments[1]),
        3 => LogInAsync(session, arguments.Excerpt(1), arguments[2]),
        _ => new ValueTask<RespValue>(RedisErrors.Syntax),
    };

    public static async ValueTask<RespValue> HelloAsync(RedisSession session, CommandArguments arguments)
    {
        long protocol = session.Protocol;
        if (arguments.Count > 1 && !arguments.TryGetInteger(1, out protocol))
            return RespValue.Error("ERR Protocol version is not an integer or out of range");
        if (protocol is not (2 or 3)) return RespValue.Error("NOPROTO unsupported protocol version");
        var (user, name) = (0, 0);
        for (var index = 2; index < arguments.Count; index += 2)
        {
            if (arguments.Is(index, "auth"u8) && index + 2 < arguments.Count) user = ++index;
            else if (arguments.Is(index, "setname"u8) && index + 1 < arguments.Count) name = index + 1;
            // An argument that follows AUTH may be part of a password that was not quoted.
            else return RespValue.Error($"ERR Syntax error in HELLO option '{(user == 0 ? arguments.Excerpt(index) : "***")}'");
        }

        if (name > 0 && ClientCommand.CheckName(arguments[name].Span) is { } invalid) return invalid;
        if (user > 0 && await LogInAsync(session, arguments.Excerpt(user), arguments[user + 1]).ConfigureAwait(false) is
            { IsError: true } failure)
        {
            return failure;
        }

        if (session.NeedsLogin) return HelloNeedsLogin;
        if (name > 0) session.Client.Name = Encoding.ASCII.GetString(arguments[name].Span);
        session.Protocol = (int)protocol;
        return RespValue.Map(
            RespValue.Bulk("server"), RespValue.Bulk("redis"),
            RespValue.Bulk("version"), RespValue.Bulk(InfoCommand.RedisVersion),
            RespValue.Bulk("proto"), RespValue.Integer(protocol),
            RespValue.Bulk("id"), RespValue.Integer(session.Client.Id),
            RespValue.Bulk("mode"), RespValue.Bulk("standalone"),
            RespValue.Bulk("role"), RespValue.Bulk("master"),
            RespValue.Bulk("modules"), RespValue.Array());
    }

    public static RespValue Acl(RedisSession session, CommandArguments arguments) =>
        !arguments.Is(1, "whoami"u8) ? RespValue.Error("ERR Only ACL WHOAMI is supported. Manage users with 'akkakv user'.")
        : arguments.Count != 2 ? RedisErrors.WrongArity("acl|whoami")
        : RespValue.Bulk(UserOf(session));

    /// <summary>As in Redis, a failed login leaves the connection logged in as before.</summary>
    private static async ValueTask<RespValue> LogInAsync(RedisSession session, string user, ReadOnlyMemory<byte> password)
    {
        var access = session.Services.Node.Context.Access;
        if (access.Policy is null) return Loading;
        var login = await access.LogInAsync(user, Passwords.Decode(password.Span), session.Client.Remote.Address)
            .ConfigureAwait(false);
        await session.Loop.Resume();
        if (login.Failure is TooManyLogins) return RespValue.Error("TRYAGAIN Too many login attempts. Wait a few seconds, and retry.");
        if (login.Failure is not null) return WrongPassword;
        // The password was not checked, and success would make an open listener look protected.
        if (login.Caller.Kind == CallerKind.Anonymous) return AccessControlOff;
        session.Caller = login.Caller;
        return RespValue.Ok;
    }
}
