// Prints the signature of "hi" that each server makes: Connect.java URL ACCOUNT...

import org.web3j.protocol.Web3j;
import org.web3j.protocol.Web3jService;
import org.web3j.protocol.http.HttpService;
import org.web3j.protocol.websocket.WebSocketService;

Web3jService connect(String url) throws ConnectException {
    if (url.startsWith("http")) {
        return new HttpService(url);
    }
    var socket = new WebSocketService(url, false);
    socket.connect();
    return socket;
}

void main(String[] args) {
    // The threads of web3j would keep the program running, also after an error.
    try {
        for (int index = 0; index < args.length; index += 2) {
            var web3j = Web3j.build(connect(args[index]));
            IO.println(web3j.ethSign(args[index + 1], "0x6869").send().getSignature());
        }
    } catch (IOException error) {
        error.printStackTrace();
        System.exit(1);
    }
    System.exit(0);
}
