using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Guards the commands that affect other clients.</summary>
internal static class AdminCommands
{
    /// <summary>Audits a command. Returns null if the connection may run it: any may while access control is off, as in Redis.</summary>
    public static RespValue? Authorize(RedisSession session, string command)
    {
        var access = session.Services.Node.Context.Access;
        if (access.IsOff || session.Caller.Has(AccessRight.Admin, []))
        {
            access.Audit.AdminAction(session.Caller, session.Client.Remote.Address, command);
            return null;
        }

        access.Audit.Denied(session.Caller, session.Client.Remote.Address, command);
        return RespValue.Error($"NOPERM The command '{command}' requires the admin right to all keys.");
    }
}
